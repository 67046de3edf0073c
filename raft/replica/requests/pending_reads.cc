#include "raft/replica/requests/pending_reads.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/probe.h"

namespace cairn::raft {

void PendingReads::Add(ReadDone done, std::uint64_t deadline) {
  if (count_ >= limit_) {
    Reject(std::move(done), MakeRaftError(RaftError::kOverloaded, "too many reads are waiting"));
    return;
  }
  ++count_;
  waiting_.push_back({.done = std::move(done), .deadline = deadline});
}

void PendingReads::Reject(ReadDone done, absl::Status status) {
  responses_.push_back({std::move(done), std::move(status)});
}

std::optional<ReadToken> PendingReads::StartRound(std::uint64_t tick) {
  if (waiting_.empty()) return std::nullopt;
  last_token_ = Next(last_token_);
  rounds_.emplace(last_token_, Round{.started_at = tick, .reads = std::exchange(waiting_, {})});
  return last_token_;
}

// Decides when a linearizable read may be served. The read index covers every write that completed before the
// read began, but this member may not have applied those writes yet. Serving the read before `applied`
// reaches the index could hide a write that another member has acknowledged. An unconfirmed round has no
// index, so its reads wait for Retry(). A round whose reads have all ended is no longer listed.
void PendingReads::Ready(const ReadReady& ready, Index applied) {
  const auto found = rounds_.find(ready.token);
  if (found == rounds_.end()) return;
  Round round = std::move(found->second);
  rounds_.erase(found);
  if (!ready.confirmed) {
    std::move(round.reads.begin(), round.reads.end(), std::back_inserter(unconfirmed_));
  } else if (ready.index <= applied) {
    Complete(round.reads, absl::OkStatus());
  } else {
    confirmed_.emplace(ready.index, std::move(round));
  }
}

void PendingReads::Applied(Index applied) {
  const auto end = confirmed_.upper_bound(applied);
  for (auto it = confirmed_.begin(); it != end; ++it) Complete(it->second.reads, absl::OkStatus());
  confirmed_.erase(confirmed_.begin(), end);
}

void PendingReads::Retry() {
  std::move(unconfirmed_.begin(), unconfirmed_.end(), std::back_inserter(waiting_));
  unconfirmed_.clear();
}

std::size_t PendingReads::PendingRoundsStartedAt(std::uint64_t tick) const {
  std::size_t count = 0;
  for (const auto& [token, round] : rounds_) {
    if (round.started_at > tick) break;  // Tokens rise with time.
    if (round.started_at == tick) ++count;
  }
  if (count > 0) CAIRN_PROBE("replica_read_round_slow");
  return count;
}

void PendingReads::Expire(std::uint64_t tick) {
  if (count_ == 0) return;
  ExpireIn(waiting_, tick);
  ExpireIn(unconfirmed_, tick);
  for (auto& [token, round] : rounds_) ExpireIn(round.reads, tick);
  for (auto& [index, round] : confirmed_) ExpireIn(round.reads, tick);
  // While the applier is stalled, each turn may add a round, and only this removes the old ones.
  const auto is_empty = [](const auto& round) { return round.second.reads.empty(); };
  std::erase_if(rounds_, is_empty);
  std::erase_if(confirmed_, is_empty);
}

void PendingReads::FailWithoutLeader() {
  const absl::Status status = MakeRaftError(RaftError::kNoLeader, "no leader");
  Complete(waiting_, status);
  Complete(unconfirmed_, status);
  for (auto& [token, round] : rounds_) Complete(round.reads, status);
  rounds_.clear();
}

void PendingReads::FailAll(RaftError error, std::string_view detail) {
  const absl::Status status = MakeRaftError(error, detail);
  Complete(waiting_, status);
  Complete(unconfirmed_, status);
  for (auto& [token, round] : rounds_) Complete(round.reads, status);
  rounds_.clear();
  for (auto& [index, round] : confirmed_) Complete(round.reads, status);
  confirmed_.clear();
  CAIRN_ASSERT(count_ == 0, "reads left={}", count_);
}

std::vector<PendingReads::Response> PendingReads::TakeResponses() { return std::exchange(responses_, {}); }

void PendingReads::Complete(std::vector<Read>& reads, const absl::Status& status) {
  CAIRN_ASSERT(count_ >= reads.size(), "count={} completed={}", count_, reads.size());
  count_ -= reads.size();
  for (Read& read : reads) responses_.push_back({std::move(read.done), status});
  reads.clear();
}

void PendingReads::ExpireIn(std::vector<Read>& reads, std::uint64_t tick) {
  const auto expired = std::stable_partition(reads.begin(), reads.end(),
                                             [&](const Read& read) { return read.deadline > tick; });
  std::vector<Read> late(std::make_move_iterator(expired), std::make_move_iterator(reads.end()));
  reads.erase(expired, reads.end());
  Complete(late, MakeRaftError(RaftError::kTimeout, "the read was not confirmed and applied in time"));
}

}  // namespace cairn::raft
