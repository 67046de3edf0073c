#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include "kv/api/async/mailbox.h"

namespace cairn::kv::api {

// Between a watch of the hub and what it wakes on a poller: shared by the two, for the hub may call while the
// other goes away. Thread-safe.
class Waker {
 public:
  Waker(Mailbox& mailbox, Mail& mail) : mailbox_(mailbox), mail_(&mail) {}

  void Wake() {
    const absl::MutexLock lock(&mu_);
    if (mail_ == nullptr || pending_) return;
    pending_ = true;
    mailbox_.Push(*mail_);
  }
  // For OnMail(), first of all.
  void Delivered() {
    const absl::MutexLock lock(&mu_);
    pending_ = false;
  }
  // False while the mail is in the mailbox; else it never will be again.
  [[nodiscard]] bool DetachUnlessPending() {
    const absl::MutexLock lock(&mu_);
    if (pending_) return false;
    mail_ = nullptr;
    return true;
  }

 private:
  Mailbox& mailbox_;
  absl::Mutex mu_;
  Mail* mail_ ABSL_GUARDED_BY(mu_);
  bool pending_ ABSL_GUARDED_BY(mu_) = false;  // In the mailbox: it must stay.
};

}  // namespace cairn::kv::api
