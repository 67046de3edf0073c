#pragma once

#include <absl/functional/any_invocable.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <list>

namespace cairn::kv::api {

// Decides which large messages get a flow-control window, so that the others wait in their clients. The
// connections of one loop take turns. One thread.
class GrantQueue {
 public:
  using Clock = std::chrono::steady_clock;
  // A message that takes longer to arrive no longer delays those of other connections.
  static constexpr std::chrono::seconds kArrivalPeriod{1};

  class Grant;

  // The messages of one connection, from their grant until they are served. Outlives its grants.
  class Share {
   public:
    explicit Share(GrantQueue& queue) : queue_(queue) {}
    ~Share();
    Share(const Share&) = delete;
    Share& operator=(const Share&) = delete;

    [[nodiscard]] bool has_waiting() const { return !waiting_.empty(); }
    [[nodiscard]] bool has_granted() const { return granted_ > 0; }
    [[nodiscard]] bool congested() const { return used_ > queue_.share_bytes_ || waiting_.size() > 1; }
    [[nodiscard]] bool relaxed() const { return used_ <= queue_.share_bytes_ / 2 && waiting_.empty(); }

   private:
    friend class GrantQueue;

    GrantQueue& queue_;
    std::list<Grant*> waiting_;
    std::size_t used_ = 0;
    std::size_t granted_ = 0;  // Incomplete messages.
    bool has_turn_ = false;    // In turns_.
  };

  // One message of a stream at a time.
  class Grant {
   public:
    // `on_granted` must not call this queue.
    Grant(Share& share, absl::AnyInvocable<void()> on_granted)
        : share_(share), on_granted_(std::move(on_granted)) {}
    ~Grant() { Release(); }
    Grant(const Grant&) = delete;
    Grant& operator=(const Grant&) = delete;

    // Queues on the first call for a message. Returns granted().
    bool Request(std::size_t bytes);
    void GrantNow();  // Whatever the limits. REQUIRES: waiting().
    // The message is complete, with or without a grant, and counts in the share until Release().
    void Serve(std::size_t bytes);
    void Release() { Serve(0); }

    [[nodiscard]] bool waiting() const { return state_ == State::kWaiting; }
    [[nodiscard]] bool granted() const { return state_ == State::kGranted; }

   private:
    friend class GrantQueue;
    enum class State : std::uint8_t { kServing, kWaiting, kGranted };

    Share& share_;
    absl::AnyInvocable<void()> on_granted_;
    State state_ = State::kServing;
    std::size_t bytes_ = 0;
    std::list<Grant*>::iterator position_;  // While it waits.
    Clock::time_point period_;              // In which it was granted.
  };

  // One message may exceed either limit.
  GrantQueue(std::size_t arriving_bytes, std::size_t share_bytes)
      : max_arriving_(arriving_bytes), share_bytes_(share_bytes) {}

  void Tick(Clock::time_point now);

 private:
  void Reconsider(Share& share);
  void GrantInTurns();

  const std::size_t max_arriving_;
  const std::size_t share_bytes_;
  std::list<Share*> turns_;
  std::size_t arriving_ = 0;  // Granted in this period, and incomplete.
  Clock::time_point period_;
};

}  // namespace cairn::kv::api
