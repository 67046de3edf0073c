#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <vector>

#include "raft/base/types.h"
#include "raft/core/message.h"

namespace cairn::raft {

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
