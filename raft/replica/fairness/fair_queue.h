#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "raft/replica/fairness/flow_scheduler.h"

namespace cairn::raft {

// A queue whose items leave in the order of a FlowScheduler. Its owner bounds it. Not thread-safe.
template <typename Item>
class FairQueue {
 public:
  explicit FairQueue(std::uint64_t quantum) : scheduler_(quantum) {}

  void Push(Flow flow, std::uint64_t cost, Item item) {
    const Ticket ticket = scheduler_.Add(flow, cost);
    if (ticket == items_.size()) items_.emplace_back();
    items_[ticket] = std::move(item);
  }
  void Charge(Flow flow, std::uint64_t cost) { scheduler_.Charge(flow, cost); }

  // These five methods require !empty(). Only Pop() counts against a flow's share.
  [[nodiscard]] const Item& front() const { return items_[scheduler_.Next()]; }
  Item Pop() { return std::exchange(items_[scheduler_.Serve()], {}); }
  [[nodiscard]] const Item& oldest() const { return items_[scheduler_.arrivals().front()]; }
  Item RemoveOldest() { return Remove(scheduler_.arrivals().front()); }
  Item RemoveHeaviest() { return Remove(scheduler_.Heaviest()); }

  // For a full queue: removes an item of a heavier flow, to be rejected in place of the arriving one.
  std::optional<Item> DisplaceFor(Flow flow, std::uint64_t cost) {
    const std::optional<Ticket> ticket = scheduler_.HeavierThan(flow, cost);
    if (!ticket) return std::nullopt;
    return Remove(*ticket);
  }

  // Returns the removed items, oldest first.
  template <typename Predicate>
  std::vector<Item> RemoveIf(Predicate matches) {
    std::vector<Item> removed;
    for (auto next = scheduler_.arrivals().begin(); next != scheduler_.arrivals().end();) {
      const Ticket ticket = *next++;
      if (matches(items_[ticket])) removed.push_back(Remove(ticket));
    }
    return removed;
  }

  [[nodiscard]] bool empty() const { return scheduler_.arrivals().empty(); }
  [[nodiscard]] std::size_t size() const { return scheduler_.arrivals().size(); }

 private:
  using Ticket = FlowScheduler::Ticket;

  Item Remove(Ticket ticket) {
    scheduler_.Remove(ticket);
    return std::exchange(items_[ticket], {});
  }

  FlowScheduler scheduler_;
  std::vector<Item> items_;  // By ticket.
};

}  // namespace cairn::raft
