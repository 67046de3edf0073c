#include "raft/core/read_queue.h"

#include <utility>

#include "raft/base/assert.h"

namespace cairn::raft {

bool ReadQueue::Add(PendingRead read) {
  if (size() >= max_reads_) return false;
  waiting_.push_back(read);
  return true;
}

bool ReadQueue::StartRound(Index commit) {
  if (waiting_.empty() || round_in_flight()) return false;
  CAIRN_ASSERT(commit >= index_, "commit={} index={}", commit, index_);
  round_ = Next(round_);
  index_ = commit;
  confirming_.swap(waiting_);
  return true;
}

ReadQueue::Confirmed ReadQueue::Confirm(ReadRound round) {
  if (!round_in_flight() || round < round_) return {};
  return {.index = index_, .reads = std::exchange(confirming_, {})};
}

std::vector<PendingRead> ReadQueue::TakeAll() {
  std::vector<PendingRead> all = std::exchange(confirming_, {});
  all.insert(all.end(), waiting_.begin(), waiting_.end());
  waiting_.clear();
  return all;
}

bool ForwardedReads::Add(ReadToken token) {
  if (in_flight_.size() + waiting_.size() >= max_reads_) return false;
  waiting_.push_back(token);
  return true;
}

std::optional<ReadToken> ForwardedReads::StartBatch() {
  if (!can_start()) return std::nullopt;
  in_flight_.swap(waiting_);
  batch_ = Next(batch_);
  ticks_ = 0;
  return batch_;
}

std::optional<ReadToken> ForwardedReads::Tick(int timeout) {
  if (in_flight_.empty() || ++ticks_ < timeout) return std::nullopt;
  ticks_ = 0;
  return batch_;
}

std::vector<ReadToken> ForwardedReads::Finish(ReadToken batch) {
  if (batch != batch_) return {};
  return std::exchange(in_flight_, {});
}

std::vector<ReadToken> ForwardedReads::TakeAll() {
  std::vector<ReadToken> all = std::exchange(in_flight_, {});
  all.insert(all.end(), waiting_.begin(), waiting_.end());
  waiting_.clear();
  return all;
}

}  // namespace cairn::raft
