#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "raft/replica/fairness/flow.h"

namespace cairn::raft {

// Orders the items of a FairQueue by start-time fair queueing (docs/internals/api.md):
//   - Users get equal shares of cost, and so do the connections of one user. A flow's items keep their order.
//   - A flow that has used less than its share goes first.
//   - The oldest item goes regardless of shares once it has waited kMaxSlowdown times as long as it would in
//     arrival order, measured in the cost served meanwhile.
// Deterministic. Not thread-safe.
class FlowScheduler {
 public:
  // Names a queued item. Tickets count from 0 and are reused, so they can index a vector.
  using Ticket = std::uint32_t;

  static constexpr std::uint64_t kMaxSlowdown = 4;
  // Flows without items whose past use is remembered. The owner's bound on items bounds the other flows.
  static constexpr std::size_t kMaxIdleFlows = 1024;

  // A flow keeps its turn for `quantum` of cost, in any unit.
  explicit FlowScheduler(std::uint64_t quantum);
  ~FlowScheduler();

  // REQUIRES: cost > 0.
  [[nodiscard]] Ticket Add(Flow flow, std::uint64_t cost);
  // The item whose turn it is. Serve() also removes it and charges its flow. REQUIRE: there is an item.
  [[nodiscard]] Ticket Next() const;
  Ticket Serve();
  void Remove(Ticket ticket);  // Charges nothing.
  // For cost that is known only after the work.
  void Charge(Flow flow, std::uint64_t cost);

  // The newest item of the connection with the most queued cost, of the user with the most. REQUIRES: there
  // is an item.
  [[nodiscard]] Ticket Heaviest();
  // The same, but only of a flow that has more queued than `flow` would have with `cost` added.
  [[nodiscard]] std::optional<Ticket> HeavierThan(Flow flow, std::uint64_t cost);

  [[nodiscard]] const std::list<Ticket>& arrivals() const { return arrivals_; }  // Oldest first.
  [[nodiscard]] std::size_t flows() const;

 private:
  struct State;

  [[nodiscard]] bool OldestIsOverdue() const;

  std::list<Ticket> arrivals_;
  const std::unique_ptr<State> state_;
};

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
