#include "kv/api/rpc/completion_pacer.h"

#include <cstdint>

namespace cairn::kv::api {
namespace {

constexpr std::uint64_t kPacerQuantumMicros = 400;
// Sending the response happens later, and is not measured.
constexpr std::uint64_t kMinCompletionMicros = 10;
// Longer than a time slice: a preempted poller would otherwise split responses that can share a write.
constexpr std::chrono::milliseconds kBatchTimeWithoutQuietFlows{8};

}  // namespace

CompletionPacer::CompletionPacer(raft::QuietFlows* quiet, Now now)
    : quiet_(quiet), now_(now), waiting_(kPacerQuantumMicros) {}

void CompletionPacer::Deliver(raft::Flow flow, Completion& completion) {
  const Waiting arrived{.flow = flow, .completion = &completion};
  if (quiet_ != nullptr) quiet_->Record(flow, raft::CostOf(0, 1));
  if (has_budget()) return Run(arrived);
  if (quiet_ != nullptr && reserve_left_ > 0 && quiet_->Contains(flow)) {
    --reserve_left_;
    return completion.OnCompletion();
  }
  if (empty()) waiting_since_ = now_();
  waiting_.Push(flow, kMinCompletionMicros, arrived);
}

void CompletionPacer::BeginBatch() {
  left_ = kBatchSize;
  reserve_left_ = kQuietReserve;
  time_left_ = quiet_ != nullptr && !quiet_->any() ? kBatchTimeWithoutQuietFlows : kBatchTime;
  if (empty()) return;
  // Each response brings a request that quiet flows wait behind.
  if (quiet_ != nullptr && quiet_->any()) left_ /= 2;
  time_left_ += (now_() - waiting_since_) / 4;  // A busy poller begins few batches.
  while (!empty() && !used_up()) Run(waiting_.Pop());
  waiting_since_ = now_();
}

void CompletionPacer::Run(const Waiting& next) {
  --left_;
  const Clock::time_point began = now_();
  next.completion->OnCompletion();
  Charge(next.flow, now_() - began);
}

void CompletionPacer::Charge(raft::Flow flow, Clock::duration time) {
  time_left_ -= time;
  // Time that nobody waited for counts against no share.
  if (!has_budget()) waiting_.Charge(flow, static_cast<std::uint64_t>(time / std::chrono::microseconds(1)));
}

}  // namespace cairn::kv::api
