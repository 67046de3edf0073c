#include "jepsen/checker/linearizability/register_search.h"

#include <absl/container/flat_hash_map.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include "jepsen/checker/linearizability/pending_calls.h"
#include "jepsen/checker/linearizability/register_events.h"
#include "raft/base/assert.h"

namespace cairn::jepsen {
namespace {

constexpr std::uint32_t kNoGoal = ~std::uint32_t{0};

// docs/internals/torture.md defines states, covered writes and hidden writes.
template <std::size_t kWords>
class RegisterSearch {
 public:
  using Set = SlotSet<kWords>;
  using Pending = typename PendingCalls<kWords>::Pending;

  RegisterSearch(const std::vector<RegisterCall>& calls, std::size_t max_states, Budget& budget)
      : calls_(calls), max_states_(max_states), budget_(budget) {}

  RegisterResult Run(const std::vector<RegisterEvent>& events, const std::vector<TextId>& initial);

 private:
  // One possible configuration of the search.
  struct State {
    TextId value = kNoText;
    std::uint32_t covered = 0;  // The event at which the last blind write was linearized.
    std::int32_t score = 0;
    Set done = {};  // Pending calls already linearized.
  };

  // An intermediate register value, and the calls linearized by then.
  struct Moment {
    TextId value = kNoText;
    Set done = {};
  };

  void Expand(const State& state, const Pending& ending, std::uint32_t now);
  void HideWrite(const State& state, const Pending& ending);
  void LinearizeWrite(const State& state, const Pending& ending, std::uint32_t now);
  void Satisfy(const State& state, const Pending& ending, std::uint32_t now);

  void FollowTransitions(Moment from, std::uint32_t until, std::uint32_t goal, std::vector<Moment>& moments);
  void Observe(Moment& moment, std::uint32_t until) const;
  bool IsDominated(const Moment& moment, const std::vector<Moment>& others) const;
  template <typename Use>
  void ForEachWrite(const Set& done, std::uint32_t until, const Pending& ending, Use use) const;

  void Add(TextId value, Set done, std::uint32_t covered);
  void PruneDominated();
  void Narrow(std::size_t of_each_value);
  std::int32_t ScoreOf(const Set& done) const;
  bool IsDominated(const State& state, const State& than) const;
  std::size_t bytes() const { return (states_.size() + next_.size()) * sizeof(State) * 2; }

  const std::vector<RegisterCall>& calls_;
  const std::size_t max_states_;
  Budget& budget_;
  bool narrowed_ = false;
  PendingCalls<kWords> pending_;
  std::vector<State> states_;
  absl::flat_hash_map<std::pair<TextId, Set>, std::uint32_t> next_;  // Maps to the latest `covered`.
  std::uint32_t ending_ = 0;                                         // Slot of the completing call.
  std::vector<Moment> leaving_;
  std::vector<Moment> chain_;
};

template <std::size_t kWords>
RegisterResult RegisterSearch<kWords>::Run(const std::vector<RegisterEvent>& events,
                                           const std::vector<TextId>& initial) {
  std::vector<std::uint32_t> slots(calls_.size());
  for (const TextId value : initial) states_.push_back({.value = value});
  for (std::uint32_t now = 0; now < events.size(); ++now) {
    const RegisterEvent& event = events[now];
    const RegisterCall& call = calls_[event.call];
    if (event.kind == RegisterEvent::Kind::kInvoke) {
      slots[event.call] = pending_.Begin({.step = call.step,
                                          .required = call.required,
                                          .call = event.call,
                                          .begun = now,
                                          .ends = event.ends});
      continue;
    }
    ending_ = slots[event.call];
    next_.clear();
    for (const State& state : states_) {
      if (event.kind == RegisterEvent::Kind::kExpire) {
        Add(state.value, state.done, state.covered);
      } else {
        Expand(state, {.step = call.step, .required = call.required, .begun = event.begun, .slot = ending_},
               now);
      }
      if (budget_.Exhausted(bytes())) return {.validity = Validity::kUndecided};
    }
    pending_.End(ending_);
    PruneDominated();
    if (states_.empty()) {
      return {.validity = narrowed_ ? Validity::kUndecided : Validity::kInvalid, .stuck = event.call};
    }
  }
  return {};
}

// Adds the successors of `state` in which `ending` is linearized or, if optional, skipped.
template <std::size_t kWords>
void RegisterSearch<kWords>::Expand(const State& state, const Pending& ending, std::uint32_t now) {
  const bool done = state.done.Has(ending.slot);
  if (done || !ending.required || (ending.step.observes() && ending.step.Allows(state.value))) {
    Add(state.value, state.done, state.covered);
    if (done || ending.required) return;
  }
  if (ending.step.blind()) {
    HideWrite(state, ending);
    LinearizeWrite(state, ending, now);
  } else {
    Satisfy(state, ending, now);
  }
}

// Linearizes the write just before the last blind write, which overwrites it.
template <std::size_t kWords>
void RegisterSearch<kWords>::HideWrite(const State& state, const Pending& ending) {
  if (ending.begun >= state.covered) return;
  Moment hidden{.value = ending.step.value, .done = state.done};
  hidden.done.Add(ending.slot);
  FollowTransitions(hidden, state.covered, kNoGoal, chain_);
  for (const Moment& moment : chain_) Add(state.value, moment.done, state.covered);
}

// Linearizes the write at its completion, so that its value remains.
template <std::size_t kWords>
void RegisterSearch<kWords>::LinearizeWrite(const State& state, const Pending& ending, std::uint32_t now) {
  FollowTransitions({.value = state.value, .done = state.done}, now, kNoGoal, leaving_);
  for (const Moment& moment : leaving_) Add(ending.step.value, moment.done, now);
}

// Tries the three ways in which the register can reach the value that `ending` needs.
template <std::size_t kWords>
void RegisterSearch<kWords>::Satisfy(const State& state, const Pending& ending, std::uint32_t now) {
  const std::uint32_t goal = ending.slot;
  // By transitions from the current value.
  FollowTransitions({.value = state.value, .done = state.done}, now, goal, chain_);
  for (const Moment& moment : chain_) {
    if (moment.done.Has(goal)) Add(moment.value, moment.done, state.covered);
  }
  // By a write that was hidden before the last blind one.
  if (ending.begun < state.covered) {
    ForEachWrite(state.done, state.covered, ending, [&](Moment written) {
      FollowTransitions(written, state.covered, kNoGoal, chain_);
      for (const Moment& moment : chain_) {
        if (moment.done.Has(goal)) Add(state.value, moment.done, state.covered);
      }
    });
  }
  // By a write that takes effect now.
  FollowTransitions({.value = state.value, .done = state.done}, now, kNoGoal, leaving_);
  for (const Moment& left : leaving_) {
    if (left.done.Has(goal)) continue;
    ForEachWrite(left.done, now, ending, [&](Moment written) {
      FollowTransitions(written, now, goal, chain_);
      for (const Moment& moment : chain_) {
        if (moment.done.Has(goal)) Add(moment.value, moment.done, now);
      }
    });
  }
}

// Calls `use` with the moment after each blind write that was invoked before `until` and may satisfy
// `ending`.
template <std::size_t kWords>
template <typename Use>
void RegisterSearch<kWords>::ForEachWrite(const Set& done, std::uint32_t until, const Pending& ending,
                                          Use use) const {
  const bool chains = pending_.transitions().size() > (ending.step.observes() ? 0 : 1);
  const Pending* last = nullptr;
  for (const Pending& write : pending_.blind_writes()) {
    if (write.begun >= until || done.Has(write.slot)) continue;
    if (last != nullptr && last->IsEquivalent(write)) continue;
    last = &write;
    if (!chains && !ending.step.Allows(write.step.value)) continue;
    Moment written{.value = write.step.value, .done = done};
    written.done.Add(write.slot);
    use(written);
  }
}

// Collects the moments reachable without a blind write, by calls invoked before `until`. Stops at `goal`.
template <std::size_t kWords>
void RegisterSearch<kWords>::FollowTransitions(Moment from, std::uint32_t until, std::uint32_t goal,
                                               std::vector<Moment>& moments) {
  moments.clear();
  Observe(from, until);
  moments.push_back(from);
  for (std::size_t i = 0; i < moments.size(); ++i) {
    if (goal != kNoGoal && moments[i].done.Has(goal)) continue;
    if (budget_.Exhausted(bytes() + moments.size() * sizeof(Moment))) return;
    const Pending* last = nullptr;
    for (const Pending& transition : pending_.transitions()) {
      const Moment& before = moments[i];
      if (transition.begun >= until || before.done.Has(transition.slot)) continue;
      if (!transition.step.Allows(before.value) || (last != nullptr && last->IsEquivalent(transition)))
        continue;
      last = &transition;
      Moment after{.value = transition.step.value, .done = before.done};
      after.done.Add(transition.slot);
      Observe(after, until);
      if (!IsDominated(after, moments)) moments.push_back(after);
    }
  }
}

// Linearizes every pending read that matches the value, which is always safe.
template <std::size_t kWords>
void RegisterSearch<kWords>::Observe(Moment& moment, std::uint32_t until) const {
  for (const Pending& observer : pending_.observers()) {
    if (observer.begun < until && observer.step.Allows(moment.value)) moment.done.Add(observer.slot);
  }
}

// Whether another moment has the same value, with no more optional calls used and no fewer reads satisfied.
template <std::size_t kWords>
bool RegisterSearch<kWords>::IsDominated(const Moment& moment, const std::vector<Moment>& others) const {
  return std::any_of(others.begin(), others.end(), [&](const Moment& other) {
    return other.value == moment.value && other.done.ExceedsOnlyBy(pending_.observing(), moment.done) &&
           moment.done.ExceedsOnlyBy(pending_.optional(), other.done);
  });
}

template <std::size_t kWords>
void RegisterSearch<kWords>::Add(TextId value, Set done, std::uint32_t covered) {
  done.Remove(ending_);
  std::uint32_t& latest = next_[{value, done}];
  latest = std::max(latest, covered);
}

// Removing the completed call from all sets can make states equal or dominated.
template <std::size_t kWords>
void RegisterSearch<kWords>::PruneDominated() {
  constexpr std::size_t kCompared = 64;
  states_.clear();
  for (const auto& [key, covered] : next_) {
    states_.push_back(
        {.value = key.first, .covered = covered, .score = ScoreOf(key.second), .done = key.second});
  }
  // A dominated state sorts after the one that dominates it.
  std::sort(states_.begin(), states_.end(), [](const State& a, const State& b) {
    return std::tie(a.value, b.score, b.covered, a.done.words) <
           std::tie(b.value, a.score, a.covered, b.done.words);
  });
  std::size_t values = 0;
  std::size_t kept = 0;
  std::size_t first = 0;  // First kept state with the same value.
  for (const State& state : states_) {
    if (kept == 0 || states_[first].value != state.value) {
      first = kept;
      ++values;
    }
    bool dominated = false;
    for (std::size_t i = first; i < kept && i < first + kCompared && !dominated; ++i) {
      dominated = IsDominated(state, states_[i]);
    }
    if (!dominated) states_[kept++] = state;
  }
  states_.resize(kept);
  if (kept > max_states_) Narrow(max_states_ / values + 1);
}

// Keeps only the highest-scoring states of each value.
template <std::size_t kWords>
void RegisterSearch<kWords>::Narrow(std::size_t of_each_value) {
  narrowed_ = true;
  std::size_t kept = 0;
  std::size_t same = 0;
  for (std::size_t i = 0; i < states_.size(); ++i) {
    same = kept > 0 && states_[kept - 1].value == states_[i].value ? same + 1 : 1;
    if (same <= of_each_value) states_[kept++] = states_[i];
  }
  states_.resize(kept);
}

// Higher is better: required calls satisfied, minus optional calls used.
template <std::size_t kWords>
std::int32_t RegisterSearch<kWords>::ScoreOf(const Set& done) const {
  return done.CountIn(pending_.needing()) - done.CountIn(pending_.optional());
}

template <std::size_t kWords>
bool RegisterSearch<kWords>::IsDominated(const State& state, const State& than) const {
  if (than.covered < state.covered || !than.done.ExceedsOnlyBy(pending_.observing(), state.done))
    return false;
  if (state.done.ExceedsOnlyBy(pending_.optional(), than.done)) return true;
  // A covered blind write is optional but still available.
  return state.done.ExceedsOnlyBy(pending_.optional().Plus(pending_.BlindBefore(than.covered)), than.done);
}

template <std::size_t kWords>
RegisterResult SearchWith(const std::vector<RegisterCall>& calls, const std::vector<RegisterEvent>& events,
                          const std::vector<TextId>& initial, std::size_t max_states, Budget& budget) {
  return RegisterSearch<kWords>(calls, max_states, budget).Run(events, initial);
}

}  // namespace

RegisterResult SearchRegister(const std::vector<RegisterCall>& calls, const std::vector<TextId>& initial,
                              std::size_t max_states, Budget& budget) {
  const std::vector<RegisterEvent> events = EventsOf(calls);
  const std::size_t pending = MaxPending(events);
  if (pending <= 64) return SearchWith<1>(calls, events, initial, max_states, budget);
  if (pending <= 128) return SearchWith<2>(calls, events, initial, max_states, budget);
  if (pending <= 512) return SearchWith<8>(calls, events, initial, max_states, budget);
  if (pending <= 4096) return SearchWith<64>(calls, events, initial, max_states, budget);
  return {.validity = Validity::kUndecided};
}

}  // namespace cairn::jepsen
