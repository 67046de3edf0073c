#pragma once

#include <cstddef>
#include <deque>

#include "kv/api/async/mailbox.h"

namespace cairn::kv::api {

// Mail that is delivered in portions, in the order in which it came. gRPC reads no socket while its queue has
// events: a poller that sent ten thousand answers in one go would not hear its leader for longer than an
// election timeout (ADR 16). On the poller's thread.
class PacedMail {
 public:
  static constexpr std::size_t kPortion = 128;  // Some milliseconds.

  // At once while the present portion lasts. `mail` must stay where it is until then.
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

  std::deque<Mail*> waiting_;  // One for an unanswered call at most, and those are bounded.
  std::size_t left_ = kPortion;
};

}  // namespace cairn::kv::api
