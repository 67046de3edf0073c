#pragma once

#include <absl/functional/any_invocable.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace cairn::sim {

// Virtual time and its event queue. Simultaneous events run in scheduling order, so runs are deterministic.
class SimClock {
 public:
  using Micros = std::uint64_t;
  using Event = absl::AnyInvocable<void()>;

  [[nodiscard]] Micros now() const { return now_; }

  void After(Micros delay, Event event) {
    if (free_.empty()) {
      free_.push_back(events_.size());
      events_.emplace_back();
    }
    const std::size_t slot = free_.back();
    free_.pop_back();
    events_[slot] = std::move(event);
    planned_.push_back({.time = now_ + delay, .number = count_++, .slot = slot});
    std::push_heap(planned_.begin(), planned_.end(), IsLater{});
  }

  void RunUntil(Micros time) {
    while (!planned_.empty() && planned_.front().time <= time) {
      std::pop_heap(planned_.begin(), planned_.end(), IsLater{});
      const Planned next = planned_.back();
      planned_.pop_back();
      now_ = next.time;
      // Move the event out first: it may schedule others and reallocate the slots.
      Event event = std::exchange(events_[next.slot], nullptr);
      free_.push_back(next.slot);
      event();
    }
    now_ = time;
  }

 private:
  // The heap moves these and not the events.
  struct Planned {
    Micros time;
    std::uint64_t number;
    std::size_t slot;
  };
  // Not a function: the heap would call it through a pointer.
  struct IsLater {
    bool operator()(const Planned& a, const Planned& b) const {
      return a.time != b.time ? a.time > b.time : a.number > b.number;
    }
  };

  Micros now_ = 0;
  std::uint64_t count_ = 0;
  std::vector<Planned> planned_;  // Min-heap by time.
  std::vector<Event> events_;     // By slot.
  std::vector<std::size_t> free_;
};

inline constexpr SimClock::Micros kMillisecond = 1000;
inline constexpr SimClock::Micros kSecond = 1000 * kMillisecond;

}  // namespace cairn::sim
