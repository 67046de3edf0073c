#pragma once

#include <absl/container/flat_hash_set.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "jepsen/checker/analysis.h"
#include "jepsen/checker/linearizability/budget.h"
#include "jepsen/history/key_history.h"
#include "raft/base/rng.h"

namespace cairn::jepsen {

// Linearizability search for any model. State provides Hash() and After(operation), which returns the next
// state or nullopt.
//
// This is Wing and Gong's depth-first search with Lowe's cache of configurations (linearized operations and
// state). The cache stores 128-bit Zobrist hashes, whose collisions are negligible.
//
// Operations of unknown outcome are optional, and tried last.
template <typename State>
class ModelSearch {
 public:
  // `operations` must outlive the search.
  explicit ModelSearch(std::span<const KeyOperation> operations);

  Validity Run(State initial, Budget& budget);

  // After kInvalid: the index of the operation whose completion no order got past.
  std::size_t stuck() const { return *stuck_; }

 private:
  using Fingerprint = std::pair<std::uint64_t, std::uint64_t>;

  static constexpr std::uint32_t kEnd = ~std::uint32_t{0};

  // An invocation or completion in a time-ordered linked list. Linearized operations are lifted out.
  struct Event {
    std::uint32_t operation = 0;
    bool begin = false;
    std::uint32_t before = 0;
    std::uint32_t after = 0;
  };

  // A backtracking point.
  struct Step {
    State state;
    Fingerprint done;
    std::uint32_t candidate = 0;
    bool forced = false;  // No alternative needs to be tried.
  };

  void Link();
  void Lift(std::uint32_t operation);
  void Unlift(std::uint32_t operation);
  bool Try(std::uint32_t candidate);
  bool TryGet();
  void Linearize(std::uint32_t candidate, State next, bool forced);
  bool Undo(std::uint32_t& candidate);
  bool Advance(std::uint32_t& candidate);
  std::size_t bytes() const {
    return seen_.capacity() * (sizeof(Fingerprint) + 1) + path_.size() * sizeof(Step);
  }

  // Candidate numbers cover the events first, then the operations of unknown outcome.
  bool IsUnknown(std::uint32_t candidate) const { return candidate >= events_.size(); }
  std::uint32_t OperationOf(std::uint32_t candidate) const {
    return IsUnknown(candidate) ? unknown_[candidate - events_.size()] : events_[candidate].operation;
  }
  bool SameAsEarlier(std::size_t unknown) const;
  static Fingerprint Xor(const Fingerprint& a, const Fingerprint& b) {
    return {a.first ^ b.first, a.second ^ b.second};
  }

  std::span<const KeyOperation> operations_;
  std::vector<Event> events_;          // Element 0 is the list's sentinel.
  std::vector<std::uint32_t> begins_;  // By operation: index in events_.
  std::vector<std::uint32_t> ends_;
  std::vector<std::uint32_t> unknown_;  // Operations, by start.
  std::vector<bool> done_;
  std::vector<Fingerprint> zobrist_keys_;  // By operation.
  std::size_t missing_ = 0;                // Completed operations not yet linearized.
  std::vector<Step> path_;
  std::optional<State> state_;
  Fingerprint fingerprint_ = {0, 0};
  absl::flat_hash_set<Fingerprint> seen_;
  std::optional<std::size_t> stuck_;
};

template <typename State>
ModelSearch<State>::ModelSearch(std::span<const KeyOperation> operations)
    : operations_(operations),
      begins_(operations.size()),
      ends_(operations.size()),
      done_(operations.size()),
      zobrist_keys_(operations.size()) {
  Rng rng(operations.size());
  for (std::uint32_t i = 0; i < operations.size(); ++i) {
    zobrist_keys_[i] = {rng.Next(), rng.Next()};
    if (operations[i].known) {
      ++missing_;
    } else {
      unknown_.push_back(i);
    }
  }
  std::stable_sort(unknown_.begin(), unknown_.end(), [&](std::uint32_t a, std::uint32_t b) {
    return operations_[a].start < operations_[b].start;
  });
  Link();
}

template <typename State>
void ModelSearch<State>::Link() {
  struct Moment {
    Nanoseconds time;
    bool end;  // Simultaneous events overlap, so invocations sort first.
    std::uint32_t operation;
    auto operator<=>(const Moment&) const = default;
  };
  std::vector<Moment> moments;
  for (std::uint32_t i = 0; i < operations_.size(); ++i) {
    if (!operations_[i].known) continue;
    moments.push_back({operations_[i].start, false, i});
    moments.push_back({operations_[i].end, true, i});
  }
  std::sort(moments.begin(), moments.end());
  events_.resize(moments.size() + 1);
  for (std::uint32_t i = 0; i < events_.size(); ++i) {
    events_[i].before = i == 0 ? 0 : i - 1;
    events_[i].after = i + 1 == events_.size() ? kEnd : i + 1;
    if (i == 0) continue;
    events_[i].operation = moments[i - 1].operation;
    events_[i].begin = !moments[i - 1].end;
    (events_[i].begin ? begins_ : ends_)[events_[i].operation] = i;
  }
}

template <typename State>
void ModelSearch<State>::Lift(std::uint32_t operation) {
  done_[operation] = true;
  if (!operations_[operation].known) return;
  --missing_;
  for (const std::uint32_t position : {begins_[operation], ends_[operation]}) {
    const Event& event = events_[position];
    events_[event.before].after = event.after;
    if (event.after != kEnd) events_[event.after].before = event.before;
  }
}

template <typename State>
void ModelSearch<State>::Unlift(std::uint32_t operation) {
  done_[operation] = false;
  if (!operations_[operation].known) return;
  ++missing_;
  for (const std::uint32_t position : {ends_[operation], begins_[operation]}) {
    const Event& event = events_[position];
    events_[event.before].after = position;
    if (event.after != kEnd) events_[event.after].before = position;
  }
}

// Linearizes the candidate, unless the model rejects it or the configuration was already visited.
template <typename State>
bool ModelSearch<State>::Try(std::uint32_t candidate) {
  const std::uint32_t operation = OperationOf(candidate);
  std::optional<State> next = state_->After(operations_[operation]);
  if (!next.has_value()) return false;
  const std::uint64_t hash = next->Hash();
  const Fingerprint done = Xor(fingerprint_, zobrist_keys_[operation]);
  if (!seen_.insert({done.first ^ hash, done.second + hash}).second) return false;
  Linearize(candidate, *std::move(next), /*forced=*/false);
  return true;
}

// Linearizes a pending get that matches the state and leaves it unchanged. Doing so at once is always safe.
template <typename State>
bool ModelSearch<State>::TryGet() {
  std::optional<std::uint64_t> hash;
  for (std::uint32_t event = events_[0].after; event != kEnd && events_[event].begin;
       event = events_[event].after) {
    const KeyOperation& operation = operations_[events_[event].operation];
    if (operation.call != KeyCall::kGet) continue;
    std::optional<State> next = state_->After(operation);
    if (!next.has_value()) continue;
    if (!hash.has_value()) hash = state_->Hash();
    if (next->Hash() != *hash) continue;
    Linearize(event, *std::move(next), /*forced=*/true);
    return true;
  }
  return false;
}

template <typename State>
void ModelSearch<State>::Linearize(std::uint32_t candidate, State next, bool forced) {
  const std::uint32_t operation = OperationOf(candidate);
  path_.push_back(
      {.state = *std::move(state_), .done = fingerprint_, .candidate = candidate, .forced = forced});
  state_ = std::move(next);
  fingerprint_ = Xor(fingerprint_, zobrist_keys_[operation]);
  Lift(operation);
}

// Backtracks to the last choice and stores it in `candidate`. Returns false if there is none.
template <typename State>
bool ModelSearch<State>::Undo(std::uint32_t& candidate) {
  for (bool forced = true; forced; path_.pop_back()) {
    if (path_.empty()) return false;
    Step& last = path_.back();
    forced = last.forced;
    candidate = last.candidate;
    Unlift(OperationOf(candidate));
    state_ = std::move(last.state);
    fingerprint_ = last.done;
  }
  return true;
}

// Symmetry: whether an earlier unused operation has the same effect.
template <typename State>
bool ModelSearch<State>::SameAsEarlier(std::size_t unknown) const {
  const KeyOperation& operation = operations_[unknown_[unknown]];
  for (std::size_t i = 0; i < unknown; ++i) {
    const KeyOperation& earlier = operations_[unknown_[i]];
    if (!done_[unknown_[i]] && earlier.call == operation.call && earlier.value == operation.value &&
        earlier.from == operation.from) {
      return true;
    }
  }
  return false;
}

// Advances to the next operation invoked before every remaining completion. Returns false if there is none.
template <typename State>
bool ModelSearch<State>::Advance(std::uint32_t& candidate) {
  if (!IsUnknown(candidate)) {
    candidate = events_[candidate].after;
    if (candidate != kEnd && events_[candidate].begin) return true;
    candidate = static_cast<std::uint32_t>(events_.size());
  } else {
    ++candidate;
  }
  // The first remaining completion also bounds the operations of unknown outcome.
  std::uint32_t end = events_[0].after;
  while (end != kEnd && events_[end].begin) end = events_[end].after;
  for (; candidate < events_.size() + unknown_.size(); ++candidate) {
    const std::size_t which = candidate - events_.size();
    if (end != kEnd && operations_[unknown_[which]].start > operations_[events_[end].operation].end) break;
    if (!done_[unknown_[which]] && !SameAsEarlier(which)) return true;
  }
  if (end != kEnd &&
      (!stuck_.has_value() || operations_[events_[end].operation].end > operations_[*stuck_].end)) {
    stuck_ = events_[end].operation;
  }
  return false;
}

template <typename State>
Validity ModelSearch<State>::Run(State initial, Budget& budget) {
  state_ = std::move(initial);
  std::uint32_t candidate = 0;
  while (missing_ > 0) {
    if (budget.Exhausted(bytes())) return Validity::kUndecided;
    if (candidate == 0 && TryGet()) continue;
    if (!Advance(candidate)) {
      if (!Undo(candidate)) return Validity::kInvalid;
    } else if (Try(candidate)) {
      candidate = 0;
    }
  }
  return Validity::kValid;
}

}  // namespace cairn::jepsen
