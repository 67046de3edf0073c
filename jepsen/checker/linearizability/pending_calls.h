#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <tuple>
#include <utility>
#include <vector>

#include "jepsen/model/step.h"

namespace cairn::jepsen {

// A bitset of the slots of pending calls.
template <std::size_t kWords>
struct PlaceSet {
  std::array<std::uint64_t, kWords> words = {};

  bool Has(std::uint32_t place) const { return (words[place / 64] >> (place % 64) & 1) != 0; }
  void Add(std::uint32_t place) { words[place / 64] |= std::uint64_t{1} << (place % 64); }
  void Remove(std::uint32_t place) { words[place / 64] &= ~(std::uint64_t{1} << (place % 64)); }

  std::int32_t CountIn(const PlaceSet& other) const {
    std::int32_t count = 0;
    for (std::size_t i = 0; i < kWords; ++i) count += std::popcount(words[i] & other.words[i]);
    return count;
  }
  // Whether this set minus `other` is a subset of `allowed`.
  bool ExceedsOnlyBy(const PlaceSet& allowed, const PlaceSet& other) const {
    std::uint64_t rest = 0;
    for (std::size_t i = 0; i < kWords; ++i) rest |= words[i] & ~other.words[i] & ~allowed.words[i];
    return rest == 0;
  }
  PlaceSet Plus(const PlaceSet& other) const {
    PlaceSet result;
    for (std::size_t i = 0; i < kWords; ++i) result.words[i] = words[i] | other.words[i];
    return result;
  }

  bool operator==(const PlaceSet&) const = default;
  template <typename H>
  friend H AbslHashValue(H state, const PlaceSet& set) {
    return H::combine(std::move(state), set.words);
  }
};

// The calls in flight at one point of the search. Each occupies a slot until it completes.
template <std::size_t kWords>
class PendingCalls {
 public:
  using Set = PlaceSet<kWords>;

  struct Pending {
    Step step = {};
    bool must = true;
    std::uint32_t call = 0;
    std::uint32_t begun = 0;  // Event index of the invocation.
    std::uint32_t ends = 0;   // Event index of the completion; the maximum if none.
    std::uint32_t place = 0;

    // Equivalent calls are interchangeable, so the search uses the one that completes first.
    bool Like(const Pending& other) const { return step == other.step && must == other.must; }
  };

  PendingCalls() {
    for (std::uint32_t place = kWords * 64; place > 0; --place) free_.push_back(place - 1);
  }

  // REQUIRES: fewer than kWords * 64 are pending.
  std::uint32_t Begin(Pending pending);
  void End(std::uint32_t place);

  // Equivalent calls are adjacent, in completion order. Observers only read; transitions write conditionally.
  const std::vector<Pending>& observers() const { return observers_; }
  const std::vector<Pending>& blind_writes() const { return blind_writes_; }
  const std::vector<Pending>& transitions() const { return transitions_; }

  const Set& observing() const { return observing_; }
  // Required calls that must find a matching value before they complete.
  const Set& needing() const { return needing_; }
  const Set& optional() const { return optional_; }
  // The calls invoked before `event`.
  Set BegunBefore(std::uint32_t event) const;
  // The blind writes invoked before `event`.
  Set BlindBefore(std::uint32_t event) const;

 private:
  std::vector<Pending>& ListOf(const Step& step) {
    if (step.observes()) return observers_;
    return step.blind() ? blind_writes_ : transitions_;
  }

  std::vector<std::uint32_t> free_;
  std::vector<Pending> observers_;
  std::vector<Pending> blind_writes_;
  std::vector<Pending> transitions_;
  std::array<Step, kWords * 64> steps_ = {};  // By place.
  Set observing_;
  Set needing_;
  Set optional_;
};

template <std::size_t kWords>
std::uint32_t PendingCalls<kWords>::Begin(Pending pending) {
  pending.place = free_.back();
  free_.pop_back();
  steps_[pending.place] = pending.step;
  if (pending.step.observes()) observing_.Add(pending.place);
  if (!pending.must) optional_.Add(pending.place);
  if (pending.must && !pending.step.blind()) needing_.Add(pending.place);
  std::vector<Pending>& list = ListOf(pending.step);
  const auto behind =
      std::upper_bound(list.begin(), list.end(), pending, [](const Pending& a, const Pending& b) {
        return std::tie(a.step, a.must, a.ends) < std::tie(b.step, b.must, b.ends);
      });
  const std::uint32_t place = pending.place;
  list.insert(behind, pending);
  return place;
}

template <std::size_t kWords>
void PendingCalls<kWords>::End(std::uint32_t place) {
  std::vector<Pending>& list = ListOf(steps_[place]);
  std::erase_if(list, [place](const Pending& pending) { return pending.place == place; });
  observing_.Remove(place);
  optional_.Remove(place);
  needing_.Remove(place);
  free_.push_back(place);
}

template <std::size_t kWords>
PlaceSet<kWords> PendingCalls<kWords>::BlindBefore(std::uint32_t event) const {
  Set set;
  for (const Pending& pending : blind_writes_) {
    if (pending.begun < event) set.Add(pending.place);
  }
  return set;
}

template <std::size_t kWords>
PlaceSet<kWords> PendingCalls<kWords>::BegunBefore(std::uint32_t event) const {
  Set set = BlindBefore(event);
  for (const std::vector<Pending>* const list : {&observers_, &transitions_}) {
    for (const Pending& pending : *list) {
      if (pending.begun < event) set.Add(pending.place);
    }
  }
  return set;
}

}  // namespace cairn::jepsen
