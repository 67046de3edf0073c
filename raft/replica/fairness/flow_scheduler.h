#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>

#include "raft/replica/fairness/flow.h"

namespace cairn::raft {

// Orders the items of a FairQueue by start-time fair queueing (ADR 32):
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

}  // namespace cairn::raft
