#include "jepsen/model/simulated_store.h"

#include <absl/container/flat_hash_map.h>
#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <queue>
#include <utility>
#include <vector>

#include "jepsen/model/register.h"
#include "raft/base/rng.h"

namespace cairn::jepsen {
namespace {

struct SimulatedRegister {
  TextId value = kNoText;
  std::int32_t version = 0;
  std::int64_t mod_revision = 0;
  absl::flat_hash_map<TextId, std::int64_t> last_held = {};  // Value to revision; for stale_read only.
};

class Simulation {
 public:
  explicit Simulation(const SimulatedClients& clients)
      : clients_(clients), rng_(clients.seed), registers_(clients.keys) {
    for (std::uint32_t key = 0; key < clients.keys; ++key) {
      keys_.push_back(history_.texts.IdOf(fmt::format("k{}", key)));
    }
  }

  KeyHistory Run();

 private:
  // An operation in flight, ordered by its linearization point.
  struct Pending {
    Nanoseconds effect = 0;
    std::uint32_t key = 0;
    bool lost = false;  // Its outcome will be unknown.
    KeyOperation operation = {};
    bool operator>(const Pending& other) const { return effect > other.effect; }
  };

  Pending Call(std::uint32_t process, Nanoseconds start);
  void TakeEffect(Pending& pending);
  void Write(SimulatedRegister& held, const KeyOperation& operation);
  void ReadStale(const SimulatedRegister& held, KeyOperation& get);
  TextId NewValue() {
    return history_.texts.IdOf(
        fmt::to_string(clients_.values == 0 ? ++written_ : rng_.Below(clients_.values)));
  }

  const SimulatedClients clients_;
  Rng rng_;
  KeyHistory history_;
  std::vector<TextId> keys_;
  std::vector<SimulatedRegister> registers_;
  std::int64_t revision_ = 1;
  std::uint64_t written_ = 0;
  bool was_stale_ = false;
};

KeyHistory Simulation::Run() {
  std::priority_queue<Pending, std::vector<Pending>, std::greater<>> pending;
  std::uint64_t called = 0;
  std::uint32_t processes = 0;
  for (; processes < clients_.clients && called < clients_.operations; ++called) {
    pending.push(Call(processes++, static_cast<Nanoseconds>(rng_.Below(1000))));
  }
  while (!pending.empty()) {
    Pending next = pending.top();
    pending.pop();
    TakeEffect(next);
    history_.operations.push_back(next.operation);
    if (called++ >= clients_.operations) continue;
    // As in Jepsen, a new process replaces one whose outcome is unknown.
    const std::uint32_t process = next.lost ? processes++ : next.operation.process;
    const Nanoseconds free = next.lost ? next.effect : next.operation.end;
    pending.push(Call(process, free + 1 + static_cast<Nanoseconds>(rng_.Below(100))));
  }
  return std::move(history_);
}

Simulation::Pending Simulation::Call(std::uint32_t process, Nanoseconds start) {
  const auto before = static_cast<Nanoseconds>(rng_.Between(1, 1000));
  const auto after = static_cast<Nanoseconds>(rng_.Between(1, 1000));
  Pending pending{.effect = start + before, .key = static_cast<std::uint32_t>(rng_.Below(clients_.keys))};
  KeyOperation& operation = pending.operation;
  operation.start = start;
  operation.end = start + before + after;
  operation.process = process;
  operation.key = keys_[pending.key];
  const std::uint64_t dice = rng_.Below(100);
  if (dice < clients_.gets) return pending;
  pending.lost = clients_.unknown > 0 && rng_.Chance(1, clients_.unknown);
  if (dice < clients_.gets + clients_.deletes) {
    operation.call = KeyCall::kDelete;
    return pending;
  }
  operation.call = dice < clients_.gets + clients_.deletes + clients_.swaps ? KeyCall::kCas : KeyCall::kPut;
  operation.value = NewValue();
  return pending;
}

void Simulation::TakeEffect(Pending& pending) {
  KeyOperation& operation = pending.operation;
  SimulatedRegister& held = registers_[pending.key];
  if (operation.call == KeyCall::kCas) {
    // Half of the swaps expect the current value.
    operation.from = clients_.values == 0 || rng_.Chance(1, 2) ? held.value : NewValue();
    if (operation.from == kNoText) operation.from = NewValue();
  }
  const bool rejected = (operation.call == KeyCall::kCas && operation.from != held.value) ||
                        (operation.call == KeyCall::kDelete && held.value == kNoText);
  // Half of the unknown outcomes lose the request, and half the response.
  const bool happens = !pending.lost || rng_.Chance(1, 2);
  if (operation.call != KeyCall::kGet && !rejected && happens) {
    Write(held, operation);
  }
  operation.known = !pending.lost;
  operation.applied = operation.known && !rejected && operation.call != KeyCall::kGet;
  if (pending.lost) operation.end = KeyOperation::kNever;
  if (operation.call == KeyCall::kGet) operation.value = held.value;
  const bool late = history_.operations.size() > clients_.operations / 10 * 9;
  if (clients_.stale_read && operation.call == KeyCall::kGet && late && !was_stale_)
    ReadStale(held, operation);
  if (!clients_.revisions || pending.lost) return;
  operation.revision = revision_;
  if (operation.call != KeyCall::kGet) return;
  operation.version = held.version;
  operation.mod_revision = held.mod_revision;
}

void Simulation::Write(SimulatedRegister& held, const KeyOperation& operation) {
  ++revision_;
  if (clients_.stale_read && held.value != kNoText) held.last_held[held.value] = revision_;
  const bool deletes = operation.call == KeyCall::kDelete;
  held.value = operation.value;
  held.version = deletes ? 0 : held.version + 1;
  held.mod_revision = deletes ? 0 : revision_;
}

void Simulation::ReadStale(const SimulatedRegister& held, KeyOperation& get) {
  const auto oldest = std::min_element(held.last_held.begin(), held.last_held.end(),
                                       [](const auto& a, const auto& b) { return a.second < b.second; });
  if (oldest == held.last_held.end() || oldest->first == held.value) return;
  get.value = oldest->first;
  was_stale_ = true;
}

}  // namespace

KeyHistory Simulate(const SimulatedClients& clients) { return Simulation(clients).Run(); }

}  // namespace cairn::jepsen
