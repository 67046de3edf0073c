#include "raft/replica/fairness/fair_queue.h"

#include <algorithm>
#include <map>
#include <unordered_map>
#include <utility>
#include <vector>

#include "raft/base/assert.h"

namespace cairn::raft {
namespace {

// The unused share that an idle flow keeps, in quanta. It puts the flow's next items before the busy flows.
constexpr std::uint64_t kIdleCredit = 4;
// Added to each item's allowed wait, in quanta, so that a short queue is ordered by shares too.
constexpr std::uint64_t kWaitAllowance = 16;
// The average number of flows that one search for the heaviest examines, at most.
constexpr std::size_t kSearchedFlows = 64;

// A node of the tree: the root, a user or a connection.
struct ShareNode {
  // By round, which is `used` in quanta; within a round in order of insertion.
  using Turns = std::multimap<std::uint64_t, ShareNode*>;

  [[nodiscard]] ShareNode* Find(std::uint32_t id) const {
    const auto found = children.find(id);
    return found == children.end() ? nullptr : found->second.get();
  }

  ShareNode& FindOrAdd(std::uint32_t id) {
    std::unique_ptr<ShareNode>& child = children[id];
    if (child == nullptr) {
      child = std::make_unique<ShareNode>();
      child->parent = this;
    }
    return *child;
  }

  [[nodiscard]] ShareNode& First() const { return *turns.begin()->second; }

  // Among many children a result is reused, since each rejection under overload asks.
  ShareNode& Heaviest() {
    if (heaviest == nullptr || ++reuses * kSearchedFlows >= turns.size()) {
      heaviest =
          std::ranges::max_element(turns, {}, [](const auto& each) { return each.second->queued; })->second;
      reuses = 0;
    }
    return *heaviest;
  }

  void ForgetIdleChildren() {
    std::erase_if(children, [](const auto& child) { return child.second->queued == 0; });
  }

  ShareNode* parent = nullptr;
  std::uint64_t used = 0;    // Cost served, plus the share that it left unused.
  std::uint64_t queued = 0;  // Cost of its items.
  Turns::iterator turn;      // In the parent's `turns`, while queued > 0.

  std::unordered_map<std::uint32_t, std::unique_ptr<ShareNode>> children;
  Turns turns;                        // The children that have items.
  std::uint64_t round = kIdleCredit;  // The latest in which a child was served.
  ShareNode* heaviest = nullptr;      // Null or in `turns`.
  std::size_t reuses = 0;

  std::list<FlowScheduler::Ticket> tickets;  // Of a connection, oldest first.
};

std::uint64_t QueuedIn(const ShareNode* node) { return node == nullptr ? 0 : node->queued; }

}  // namespace

struct FlowScheduler::State {
  struct Item {
    ShareNode* connection = nullptr;
    std::uint64_t cost = 0;
    std::uint64_t due = 0;  // A value of `served`.
    std::list<Ticket>::iterator in_flow;
    std::list<Ticket>::iterator in_arrivals;
  };

  ShareNode& ConnectionOf(Flow flow) {
    if (flows - busy_flows >= kMaxIdleFlows) {
      root.ForgetIdleChildren();
      for (const auto& [id, user] : root.children) user->ForgetIdleChildren();
      flows = busy_flows;
    }
    ShareNode& user = root.FindOrAdd(flow.user);
    const std::size_t before = user.children.size();
    ShareNode& connection = user.FindOrAdd(flow.connection);
    flows += user.children.size() - before;
    for (ShareNode* node : {&user, &connection}) {
      if (node->queued == 0) node->used = std::max(node->used, (node->parent->round - kIdleCredit) * quantum);
    }
    return connection;
  }

  void Charge(ShareNode& connection, std::uint64_t cost) const {
    for (ShareNode* node : {connection.parent, &connection}) {
      node->used += cost;
      if (node->queued == 0 || node->turn->first == node->used / quantum) continue;
      node->parent->turns.erase(node->turn);
      node->turn = node->parent->turns.emplace(node->used / quantum, node);
    }
  }

  Ticket NewTicket() {
    if (free_tickets.empty()) {
      items.emplace_back();
      return static_cast<Ticket>(items.size() - 1);
    }
    const Ticket ticket = free_tickets.back();
    free_tickets.pop_back();
    return ticket;
  }

  std::uint64_t quantum = 1;
  ShareNode root;
  std::vector<Item> items;  // By ticket.
  std::vector<Ticket> free_tickets;
  std::uint64_t served = 0;  // Total cost of the served items.
  std::size_t flows = 0;
  std::size_t busy_flows = 0;  // The flows that have items.
};

FlowScheduler::FlowScheduler(std::uint64_t quantum) : state_(std::make_unique<State>()) {
  state_->quantum = quantum;
}

FlowScheduler::~FlowScheduler() = default;

FlowScheduler::Ticket FlowScheduler::Add(Flow flow, std::uint64_t cost) {
  CAIRN_ASSERT(cost > 0, "an item without a cost");
  State& state = *state_;
  ShareNode& connection = state.ConnectionOf(flow);
  if (connection.queued == 0) ++state.busy_flows;
  for (ShareNode* node : {connection.parent, &connection}) {
    if (node->queued == 0) node->turn = node->parent->turns.emplace(node->used / state.quantum, node);
    node->queued += cost;
  }
  state.root.queued += cost;
  const Ticket ticket = state.NewTicket();
  state.items[ticket] = {
      .connection = &connection,
      .cost = cost,
      .due = state.served + kMaxSlowdown * state.root.queued + kWaitAllowance * state.quantum,
      .in_flow = connection.tickets.insert(connection.tickets.end(), ticket),
      .in_arrivals = arrivals_.insert(arrivals_.end(), ticket)};
  return ticket;
}

bool FlowScheduler::OldestIsOverdue() const { return state_->items[arrivals_.front()].due <= state_->served; }

FlowScheduler::Ticket FlowScheduler::Next() const {
  return OldestIsOverdue() ? arrivals_.front() : state_->root.First().First().tickets.front();
}

FlowScheduler::Ticket FlowScheduler::Serve() {
  const Ticket ticket = Next();
  const State::Item& item = state_->items[ticket];
  // An overdue item is not charged, or its flow's debt would grow without a bound.
  if (!OldestIsOverdue()) {
    for (const ShareNode* node : {item.connection->parent, item.connection})
      node->parent->round = std::max(node->parent->round, node->turn->first);
    state_->Charge(*item.connection, item.cost);
  }
  state_->served += item.cost;
  Remove(ticket);
  return ticket;
}

void FlowScheduler::Remove(Ticket ticket) {
  const State::Item& item = state_->items[ticket];
  arrivals_.erase(item.in_arrivals);
  item.connection->tickets.erase(item.in_flow);
  for (ShareNode* node : {item.connection->parent, item.connection}) {
    node->queued -= item.cost;
    if (node->queued > 0) continue;
    node->parent->turns.erase(node->turn);
    if (node->parent->heaviest == node) node->parent->heaviest = nullptr;
  }
  if (item.connection->queued == 0) --state_->busy_flows;
  state_->root.queued -= item.cost;
  state_->free_tickets.push_back(ticket);
}

void FlowScheduler::Charge(Flow flow, std::uint64_t cost) {
  state_->Charge(state_->ConnectionOf(flow), cost);
}

FlowScheduler::Ticket FlowScheduler::Heaviest() { return state_->root.Heaviest().Heaviest().tickets.back(); }

std::optional<FlowScheduler::Ticket> FlowScheduler::HeavierThan(Flow flow, std::uint64_t cost) {
  if (arrivals_.empty()) return std::nullopt;
  ShareNode* const user = state_->root.Find(flow.user);
  if (ShareNode& other = state_->root.Heaviest(); other.queued > QueuedIn(user) + cost)
    return other.Heaviest().tickets.back();
  if (user == nullptr || user->queued == 0) return std::nullopt;
  const ShareNode& other = user->Heaviest();
  if (other.queued <= QueuedIn(user->Find(flow.connection)) + cost) return std::nullopt;
  return other.tickets.back();
}

std::size_t FlowScheduler::flows() const { return state_->flows; }

}  // namespace cairn::raft
