#pragma once

#include <absl/functional/any_invocable.h>

#include <cstddef>
#include <cstdint>
#include <list>

namespace cairn::kv::api {

// Holds back a connection's large requests while enough of them are being
// served. They then take no place in the member's queues. Outlives its entries. One thread.
class DeliveryQueue {
 public:
  // The request of one stream.
  class Entry {
   public:
    // `on_admitted` must not call this queue.
    Entry(DeliveryQueue& queue, absl::AnyInvocable<void()> on_admitted)
        : queue_(queue), on_admitted_(std::move(on_admitted)) {}
    ~Entry() { Release(); }
    Entry(const Entry&) = delete;
    Entry& operator=(const Entry&) = delete;

    // If false, ask again after `on_admitted`. If true, the request counts with `bytes` until Release().
    bool TryAdmit(std::size_t bytes);
    void Release();

   private:
    friend class DeliveryQueue;
    enum class State : std::uint8_t { kIdle, kWaiting, kAdmitted };

    DeliveryQueue& queue_;
    absl::AnyInvocable<void()> on_admitted_;
    State state_ = State::kIdle;
    std::size_t bytes_ = 0;
    std::list<Entry*>::iterator position_;  // While the entry waits.
  };

  explicit DeliveryQueue(std::size_t limit) : limit_(limit) {}  // One request may exceed it.

 private:
  void AdmitWaiting();

  const std::size_t limit_;
  std::size_t admitted_bytes_ = 0;
  std::list<Entry*> waiting_;  // Invariant: empty while admitted_bytes_ < limit_.
};

}  // namespace cairn::kv::api
