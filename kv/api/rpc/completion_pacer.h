#pragma once

#include <cstddef>
#include <deque>

#include "kv/api/async/completion_queue.h"

namespace cairn::kv::api {

// Delivers completions in order, in bounded batches. gRPC reads no socket while its queue has events, so a
// poller that sent ten thousand responses at once would miss heartbeats for longer than an election timeout
// (ADR 16). Poller thread only.
class CompletionPacer {
 public:
  static constexpr std::size_t kBatchSize = 128;  // A few milliseconds of work.

  // Delivers at once unless the current batch is used up. `completion` must not move until delivered.
  void Deliver(Completion& completion) {
    waiting_.push_back(&completion);
    DeliverUpToLimit();
  }
  void BeginBatch() {
    left_ = kBatchSize;
    DeliverUpToLimit();
  }

  [[nodiscard]] bool empty() const { return waiting_.empty(); }

 private:
  void DeliverUpToLimit() {
    while (left_ > 0 && !waiting_.empty()) {
      Completion* const completion = waiting_.front();
      waiting_.pop_front();
      --left_;
      completion->OnCompletion();
    }
  }

  std::deque<Completion*> waiting_;  // At most one per pending call.
  std::size_t left_ = kBatchSize;
};

}  // namespace cairn::kv::api
