#include "kv/api/async/completion_queue.h"

#include <utility>

namespace cairn::kv::api {

void CompletionQueue::Push(Completion& completion) {
  Completion* seen = newest_.load(std::memory_order_relaxed);
  do {
    completion.next_ = seen;
  } while (!newest_.compare_exchange_weak(seen, &completion, std::memory_order_acq_rel,
                                          std::memory_order_relaxed));
  if (seen == nullptr) loop_.Post([this] { woken_ = true; });
}

void CompletionQueue::Deliver() {
  if (!std::exchange(woken_, false)) return;
  Completion* completion = newest_.exchange(nullptr, std::memory_order_acq_rel);
  // Reverses the list to deliver the oldest first.
  Completion* in_order = nullptr;
  while (completion != nullptr) {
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
