#pragma once

#include <grpcpp/alarm.h>
#include <grpcpp/grpcpp.h>

#include <atomic>

#include "kv/api/async/callback_tag.h"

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

// Passes finished work from other threads to the poller of a grpc::CompletionQueue. Only the first push of a
// batch wakes the poller, with an expired grpc::Alarm: a wake-up costs the applier microseconds, a push
// nanoseconds. Finishing RPCs on the applier would put all of gRPC's work on that one thread.
class CompletionQueue final : private raft::CompletionTag {
 public:
  explicit CompletionQueue(grpc::CompletionQueue& queue) : queue_(queue) {}

  // Any thread. `completion` must not be moved or pushed again until its OnCompletion() is called. REQUIRES:
  // the gRPC queue is not shut down.
  void Push(Completion& completion);

  // Whether `tag`, from the gRPC queue, is this queue's wake-up.
  [[nodiscard]] bool Owns(const void* tag) const {
    return tag == static_cast<const raft::CompletionTag*>(this);
  }

 private:
  // Ends the list while the poller drains it, so that concurrent pushes set no alarm.
  class DrainingMarker final : public Completion {
    void OnCompletion() override {}
  };

  void Complete(bool ok) override;
  void Deliver(Completion* completion);

  grpc::CompletionQueue& queue_;
  grpc::Alarm alarm_;
  // Newest first. Invariant: not null if and only if the alarm is set and its event has not been handled.
  std::atomic<Completion*> newest_{nullptr};
  DrainingMarker draining_marker_;
};

}  // namespace cairn::kv::api
