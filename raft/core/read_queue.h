#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <vector>

#include "raft/base/types.h"
#include "raft/core/message.h"

namespace cairn::raft {

// A ReadIndex request: a local one, or a follower's batch.
struct PendingRead {
  std::optional<NodeId> from;  // Empty for a local request.
  ReadToken token;
};

// The leader's pending reads (thesis 6.4). A round of heartbeats confirms that it still leads. One round is
// in flight at a time; reads that arrive meanwhile share the next.
class ReadQueue {
 public:
  explicit ReadQueue(std::size_t max_reads) : max_reads_(max_reads) {}

  // Returns false if the queue is full.
  bool Add(PendingRead read);

  // Starts a round for all waiting reads, with `commit` as their read index. Returns false if none waits or a
  // round is in flight. REQUIRES: an entry of the current term is committed.
  bool StartRound(Index commit);

  // Starts a round without new reads. The reads in flight then need this one, which proves no less.
  ReadRound AdvanceRound() { return round_ = Next(round_); }

  struct Confirmed {
    Index index;
    std::vector<PendingRead> reads;
  };
  // Records that a quorum confirmed `round`, and returns its reads; none if the round is stale.
  Confirmed Confirm(ReadRound round);

  // Removes and returns all reads, unconfirmed.
  std::vector<PendingRead> TakeAll();

  [[nodiscard]] ReadRound round() const { return round_; }  // The latest begun; goes into every heartbeat.
  [[nodiscard]] bool round_in_flight() const { return !confirming_.empty(); }
  [[nodiscard]] bool waiting() const { return !waiting_.empty(); }
  [[nodiscard]] std::size_t size() const { return confirming_.size() + waiting_.size(); }

 private:
  std::size_t max_reads_;
  ReadRound round_;
  Index index_;                          // The commit index when round_ began.
  std::vector<PendingRead> confirming_;  // In round_.
  std::vector<PendingRead> waiting_;     // For the next round.
};

// Batches a follower's ReadIndex requests. One batch is in flight, and later reads form the next. A retry
// reuses the batch's token, which is safe because every attempt is sent after all its reads arrived.
class ForwardedReads {
 public:
  // `first_batch` must be random, so that a reply from before a restart matches no new batch.
  ForwardedReads(ReadToken first_batch, std::size_t max_reads) : batch_(first_batch), max_reads_(max_reads) {}

  // Returns false if the queue is full.
  bool Add(ReadToken token);

  // Returns the new batch's token, or nullopt if a batch is in flight or no read waits.
  std::optional<ReadToken> StartBatch();

  // Returns the token to retry with once `timeout` ticks have passed without a reply.
  std::optional<ReadToken> Tick(int timeout);

  // Removes and returns the reads of `batch`; none if the reply is stale.
  std::vector<ReadToken> Finish(ReadToken batch);

  // Removes and returns all reads.
  std::vector<ReadToken> TakeAll();

  [[nodiscard]] bool can_start() const { return in_flight_.empty() && !waiting_.empty(); }
  [[nodiscard]] ReadToken batch() const { return batch_; }
  [[nodiscard]] std::span<const ReadToken> in_flight() const { return in_flight_; }

 private:
  ReadToken batch_;  // The token of the latest batch.
  std::size_t max_reads_;
  int ticks_ = 0;  // Since the batch was last sent.
  std::vector<ReadToken> in_flight_;
  std::vector<ReadToken> waiting_;
};

}  // namespace cairn::raft
