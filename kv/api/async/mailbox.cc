#include "kv/api/async/mailbox.h"

#include <utility>

namespace cairn::kv::api {

void Mailbox::Push(Mail& mail) {
  Mail* seen = newest_.load(std::memory_order_relaxed);
  do {
    mail.next_ = seen;
  } while (!newest_.compare_exchange_weak(seen, &mail, std::memory_order_acq_rel, std::memory_order_relaxed));
  // The thread that found the list empty owns the alarm until the poller has drained it. A past deadline
  // fires within this call, without the timer thread.
  if (seen == nullptr) {
    alarm_.Set(&queue_, gpr_time_0(GPR_CLOCK_REALTIME), static_cast<raft::CompletionTag*>(this));
  }
}

void Mailbox::Complete(bool /*ok*/) {
  Mail* seen = nullptr;
  do {
    Deliver(newest_.exchange(&at_work_, std::memory_order_acq_rel));
    seen = &at_work_;
  } while (!newest_.compare_exchange_strong(seen, nullptr, std::memory_order_acq_rel));
}

void Mailbox::Deliver(Mail* mail) {
  // Reverses the list to deliver the oldest first.
  Mail* in_order = nullptr;
  while (mail != nullptr && mail != &at_work_) {
    Mail* const older = std::exchange(mail->next_, in_order);
    in_order = mail;
    mail = older;
  }
  while (in_order != nullptr) {
    Mail* const next = std::exchange(in_order->next_, nullptr);
    in_order->OnMail();  // May destroy `in_order`.
    in_order = next;
  }
}

}  // namespace cairn::kv::api
