#pragma once

#include <atomic>

#include "kv/api/port/net/event_loop.h"

namespace cairn::kv::api {

// An entry of a CompletionQueue; a member or base of the object that it wakes.
class Completion {
 public:
  virtual void OnCompletion() = 0;  // On the poller's thread.

 protected:
  ~Completion() = default;

 private:
  friend class CompletionQueue;
  Completion* next_ = nullptr;
};

// Passes finished work from other threads to a poller. Only the first push of a batch wakes its loop: a
// wake-up costs the applier microseconds, a push nanoseconds.
class CompletionQueue {
 public:
  explicit CompletionQueue(EventLoop& loop) : loop_(loop) {}

  // Any thread. `completion` must not be moved or pushed again until its OnCompletion() is called.
  void Push(Completion& completion);
  // Delivers one batch, oldest first, if the loop has been woken for it.
  void Deliver();

 private:
  EventLoop& loop_;
  std::atomic<Completion*> newest_{nullptr};
  // Delivery waits for the wake-up, or the poller could end while a Push() still uses its loop.
  bool woken_ = false;
};

}  // namespace cairn::kv::api
