#pragma once

#include <cstddef>
#include <deque>

#include "kv/api/async/mailbox.h"

namespace cairn::kv::api {

// Delivers completions in order, in bounded batches. gRPC reads no socket while its queue has events, so a
// poller that sent ten thousand responses at once would miss heartbeats for longer than an election timeout
// (ADR 16). Poller thread only.
class PacedMail {
 public:
  static constexpr std::size_t kPortion = 128;  // A few milliseconds of work.

  // Delivers at once unless the current batch is used up. `completion` must not move until delivered.
  void Deliver(Mail& mail) {
    waiting_.push_back(&mail);
    DeliverWhatMayGo();
  }
  void BeginPortion() {
    left_ = kPortion;
    DeliverWhatMayGo();
  }

  [[nodiscard]] bool empty() const { return waiting_.empty(); }

 private:
  void DeliverWhatMayGo() {
    while (left_ > 0 && !waiting_.empty()) {
      Mail* const mail = waiting_.front();
      waiting_.pop_front();
      --left_;
      mail->OnMail();
    }
  }

  std::deque<Mail*> waiting_;  // At most one per pending call.
  std::size_t left_ = kPortion;
};

}  // namespace cairn::kv::api
