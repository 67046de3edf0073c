#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "raft/base/types.h"
#include "raft/core/output.h"
#include "raft/replica/group.h"

namespace cairn::raft {

// Tracks local read barriers from arrival to response (ReadIndex, Raft thesis §6.4).
//
// All waiting reads share one round, identified by a token. A round that is confirmed at an index completes
// when that index is applied locally. Reads have no effect, so unconfirmed ones join a later round. A slow
// round is not abandoned: the core resolves every round, and a new one would be as slow.
//
// Responses accumulate until TakeResponses(); no callback runs in here. Not thread-safe.
class PendingReads {
 public:
  struct Response {
    ReadDone done;
    absl::Status status;
  };

  explicit PendingReads(std::size_t limit) : limit_(limit) {}

  // Queues the read, or fails it with kOverloaded. `deadline` is in ticks.
  void Add(ReadDone done, std::uint64_t deadline);
  void Reject(ReadDone done, absl::Status status);

  // Starts a round for all waiting reads and returns its token; nullopt if none waits.
  [[nodiscard]] std::optional<ReadToken> StartRound(std::uint64_t tick);

  // Handles the core's result. Ignores the tokens of rounds that have no reads left.
  void Ready(const ReadReady& ready, Index applied);

  void Applied(Index applied);

  // Queues the unconfirmed reads for the next round.
  void Retry();

  // Counts the rounds started at `tick` that the core has not resolved.
  [[nodiscard]] std::size_t PendingRoundsStartedAt(std::uint64_t tick) const;

  // Fails expired reads with kTimeout.
  void Expire(std::uint64_t tick);

  // Fails all reads that are not confirmed with kNoLeader.
  void FailWithoutLeader();

  void FailAll(RaftError error, std::string_view detail);

  [[nodiscard]] std::vector<Response> TakeResponses();

  [[nodiscard]] std::size_t count() const { return count_; }
  [[nodiscard]] bool has_waiting() const { return !waiting_.empty(); }
  [[nodiscard]] bool awaits_retry() const { return !unconfirmed_.empty(); }
  [[nodiscard]] std::size_t rounds() const { return rounds_.size() + confirmed_.size(); }

 private:
  struct Read {
    ReadDone done;
    std::uint64_t deadline;
  };
  struct Round {
    std::uint64_t started_at;  // In ticks.
    std::vector<Read> reads;
  };

  void Complete(std::vector<Read>& reads, const absl::Status& status);
  void ExpireIn(std::vector<Read>& reads, std::uint64_t tick);

  const std::size_t limit_;
  std::size_t count_ = 0;                  // Total reads in the four containers below.
  std::vector<Read> waiting_;              // For the next round.
  std::vector<Read> unconfirmed_;          // Held until Retry(), to avoid a busy loop.
  std::map<ReadToken, Round> rounds_;      // In flight. None is empty.
  std::multimap<Index, Round> confirmed_;  // Waiting for this index to be applied. None is empty.
  ReadToken last_token_;
  std::vector<Response> responses_;
};

}  // namespace cairn::raft
