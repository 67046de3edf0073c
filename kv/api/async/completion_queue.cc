#include "kv/api/async/completion_queue.h"

#include <utility>

namespace cairn::kv::api {

void CompletionQueue::Push(Completion& completion) {
  Completion* seen = newest_.load(std::memory_order_relaxed);
  do {
    completion.next_ = seen;
  } while (!newest_.compare_exchange_weak(seen, &completion, std::memory_order_acq_rel,
                                          std::memory_order_relaxed));
  // The thread that found the list empty owns the alarm until the poller has drained it. A past deadline
  // fires within this call, without the timer thread.
  if (seen == nullptr) {
    alarm_.Set(&queue_, gpr_time_0(GPR_CLOCK_REALTIME), static_cast<raft::CompletionTag*>(this));
  }
}

void CompletionQueue::Complete(bool /*ok*/) {
  Completion* seen = nullptr;
  do {
    Deliver(newest_.exchange(&draining_marker_, std::memory_order_acq_rel));
    seen = &draining_marker_;
  } while (!newest_.compare_exchange_strong(seen, nullptr, std::memory_order_acq_rel));
}

void CompletionQueue::Deliver(Completion* completion) {
  // Reverses the list to deliver the oldest first.
  Completion* in_order = nullptr;
  while (completion != nullptr && completion != &draining_marker_) {
    Completion* const older = std::exchange(completion->next_, in_order);
    in_order = completion;
    completion = older;
  }
  while (in_order != nullptr) {
    Completion* const next = std::exchange(in_order->next_, nullptr);
    in_order->OnCompletion();  // May destroy `in_order`.
    in_order = next;
  }
}

}  // namespace cairn::kv::api
