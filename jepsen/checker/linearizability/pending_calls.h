#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <tuple>
#include <utility>
#include <vector>

#include "jepsen/model/register.h"

namespace cairn::jepsen {

// A bitset of the slots of pending calls.
template <std::size_t kWords>
struct SlotSet {
  std::array<std::uint64_t, kWords> words = {};

  bool Has(std::uint32_t slot) const { return (words[slot / 64] >> (slot % 64) & 1) != 0; }
  void Add(std::uint32_t slot) { words[slot / 64] |= std::uint64_t{1} << (slot % 64); }
  void Remove(std::uint32_t slot) { words[slot / 64] &= ~(std::uint64_t{1} << (slot % 64)); }

  std::int32_t CountIn(const SlotSet& other) const {
    std::int32_t count = 0;
    for (std::size_t i = 0; i < kWords; ++i) count += std::popcount(words[i] & other.words[i]);
    return count;
  }
  // Whether this set minus `other` is a subset of `allowed`.
  bool ExceedsOnlyBy(const SlotSet& allowed, const SlotSet& other) const {
    std::uint64_t rest = 0;
    for (std::size_t i = 0; i < kWords; ++i) rest |= words[i] & ~other.words[i] & ~allowed.words[i];
    return rest == 0;
  }
  SlotSet Plus(const SlotSet& other) const {
    SlotSet result;
    for (std::size_t i = 0; i < kWords; ++i) result.words[i] = words[i] | other.words[i];
    return result;
  }

  bool operator==(const SlotSet&) const = default;
  template <typename H>
  friend H AbslHashValue(H state, const SlotSet& set) {
    return H::combine(std::move(state), set.words);
  }
};

// The calls in flight at one point of the search. Each occupies a slot until it completes.
template <std::size_t kWords>
class PendingCalls {
 public:
  using Set = SlotSet<kWords>;

  struct Pending {
    RegisterStep step = {};
    bool required = true;
    std::uint32_t call = 0;
    std::uint32_t begun = 0;  // Event index of the invocation.
    std::uint32_t ends = 0;   // Event index of the completion; the maximum if none.
    std::uint32_t slot = 0;

    // Equivalent calls are interchangeable, so the search uses the one that completes first.
    bool IsEquivalent(const Pending& other) const { return step == other.step && required == other.required; }
  };

  PendingCalls() {
    for (std::uint32_t slot = kWords * 64; slot > 0; --slot) free_.push_back(slot - 1);
  }

  // REQUIRES: fewer than kWords * 64 are pending.
  std::uint32_t Begin(Pending pending);
  void End(std::uint32_t slot);

  // Equivalent calls are adjacent, in completion order. Observers only read; transitions write conditionally.
  const std::vector<Pending>& observers() const { return observers_; }
  const std::vector<Pending>& blind_writes() const { return blind_writes_; }
  const std::vector<Pending>& transitions() const { return transitions_; }

  const Set& observing() const { return observing_; }
  // Required calls that must find a matching value before they complete.
  const Set& needing() const { return needing_; }
  const Set& optional() const { return optional_; }
  // The blind writes invoked before `event`.
  Set BlindBefore(std::uint32_t event) const;

 private:
  std::vector<Pending>& ListOf(const RegisterStep& step) {
    if (step.observes()) return observers_;
    return step.blind() ? blind_writes_ : transitions_;
  }

  std::vector<std::uint32_t> free_;
  std::vector<Pending> observers_;
  std::vector<Pending> blind_writes_;
  std::vector<Pending> transitions_;
  std::array<RegisterStep, kWords * 64> steps_ = {};  // By place.
  Set observing_;
  Set needing_;
  Set optional_;
};

template <std::size_t kWords>
std::uint32_t PendingCalls<kWords>::Begin(Pending pending) {
  pending.slot = free_.back();
  free_.pop_back();
  steps_[pending.slot] = pending.step;
  if (pending.step.observes()) observing_.Add(pending.slot);
  if (!pending.required) optional_.Add(pending.slot);
  if (pending.required && !pending.step.blind()) needing_.Add(pending.slot);
  std::vector<Pending>& list = ListOf(pending.step);
  const auto behind =
      std::upper_bound(list.begin(), list.end(), pending, [](const Pending& a, const Pending& b) {
        return std::tie(a.step, a.required, a.ends) < std::tie(b.step, b.required, b.ends);
      });
  const std::uint32_t slot = pending.slot;
  list.insert(behind, pending);
  return slot;
}

template <std::size_t kWords>
void PendingCalls<kWords>::End(std::uint32_t slot) {
  std::vector<Pending>& list = ListOf(steps_[slot]);
  std::erase_if(list, [slot](const Pending& pending) { return pending.slot == slot; });
  observing_.Remove(slot);
  optional_.Remove(slot);
  needing_.Remove(slot);
  free_.push_back(slot);
}

template <std::size_t kWords>
SlotSet<kWords> PendingCalls<kWords>::BlindBefore(std::uint32_t event) const {
  Set set;
  for (const Pending& pending : blind_writes_) {
    if (pending.begun < event) set.Add(pending.slot);
  }
  return set;
}

}  // namespace cairn::jepsen
