#include "jepsen/checker/linearizability/shrink.h"

#include <algorithm>
#include <chrono>
#include <limits>
#include <optional>
#include <utility>

#include "jepsen/checker/linearizability/register_search.h"

namespace cairn::jepsen {
namespace {

constexpr std::size_t kAll = std::numeric_limits<std::size_t>::max();

// A subhistory and its possible initial values. RegisterCall::operation indexes the full history.
struct Subhistory {
  std::vector<RegisterCall> calls;
  std::vector<TextId> initial;
};

bool IsInvalid(const Subhistory& part, Budget& budget) {
  Budget own = budget.Within(std::chrono::milliseconds(200));
  return SearchRegister(part.calls, part.initial, kAll, own).validity == Validity::kInvalid;
}

// The calls invoked by `end`. Writes that complete later become optional.
Subhistory UpTo(const std::vector<RegisterCall>& calls, const std::vector<TextId>& initial, Nanoseconds end) {
  Subhistory part{.calls = {}, .initial = initial};
  for (std::uint32_t i = 0; i < calls.size(); ++i) {
    RegisterCall call = calls[i];
    if (call.start > end) continue;
    call.operation = i;
    if (call.end > end) {
      if (call.step.observes()) continue;
      call.end = KeyOperation::kNever;
      call.required = false;
    }
    part.calls.push_back(call);
  }
  return part;
}

// Drops the calls completed before `begin`. Writes in flight at that time become optional.
Subhistory From(const Subhistory& whole, Nanoseconds begin) {
  Subhistory part;
  part.initial.push_back(kOtherText);
  for (RegisterCall call : whole.calls) {
    if (call.end < begin) continue;
    if (call.start < begin) {
      if (call.step.observes()) continue;
      call.required = false;
    }
    part.calls.push_back(call);
    for (const TextId value : {call.step.expected, call.step.value}) part.initial.push_back(value);
  }
  std::sort(part.initial.begin(), part.initial.end());
  part.initial.erase(std::unique(part.initial.begin(), part.initial.end()), part.initial.end());
  return part;
}

// Tries ever longer suffixes, of fewer than `most` calls.
std::optional<Subhistory> ShortestInvalidSuffix(const Subhistory& whole, std::size_t most, Budget& budget) {
  std::vector<Nanoseconds> starts;
  for (const RegisterCall& call : whole.calls) starts.push_back(call.start);
  std::sort(starts.rbegin(), starts.rend());
  for (std::size_t back = 2; back < std::min(starts.size(), most) && !budget.OutOfTime(); back += back / 2) {
    Subhistory part = From(whole, starts[back]);
    if (IsInvalid(part, budget)) return part;
  }
  return std::nullopt;
}

}  // namespace

std::vector<std::size_t> ShrinkRegisterWitness(const std::vector<RegisterCall>& calls,
                                               const std::vector<TextId>& initial, std::size_t stuck,
                                               Budget budget) {
  const Subhistory whole = UpTo(calls, initial, calls[stuck].end);
  Subhistory part = ShortestInvalidSuffix(whole, kAll, budget).value_or(whole);
  for (std::size_t i = 0; i < part.calls.size();) {
    if (budget.OutOfTime()) break;
    if (!part.calls[i].required) {
      ++i;
      continue;
    }
    Subhistory smaller = part;
    if (smaller.calls[i].step.observes()) {
      smaller.calls.erase(smaller.calls.begin() + static_cast<std::ptrdiff_t>(i));
    } else {
      smaller.calls[i].required = false;
    }
    if (IsInvalid(smaller, budget)) {
      part = std::move(smaller);
    } else {
      ++i;
    }
  }
  std::vector<std::size_t> positions;
  for (const RegisterCall& call : part.calls) {
    if (call.required) positions.push_back(call.operation);
  }
  std::sort(positions.begin(), positions.end(),
            [&](std::size_t a, std::size_t b) { return calls[a].start < calls[b].start; });
  return positions;
}

bool IsInvalidBefore(const std::vector<RegisterCall>& calls, std::size_t stuck, Budget budget) {
  constexpr std::size_t kCalls = 100;
  return ShortestInvalidSuffix(UpTo(calls, {}, calls[stuck].end), kCalls, budget).has_value();
}

RegisterResult DecideRegister(const std::vector<RegisterCall>& calls, const std::vector<TextId>& initial,
                              Budget& budget) {
  for (std::size_t max_states = 512;; max_states *= 16) {
    const RegisterResult result = SearchRegister(calls, initial, max_states, budget);
    if (result.validity != Validity::kUndecided || !result.stuck.has_value()) return result;
    // Either the valid order was pruned, or none exists. A short suffix often proves the latter.
    if (IsInvalidBefore(calls, *result.stuck, budget.Within(std::chrono::seconds(3)))) {
      return {.validity = Validity::kInvalid, .stuck = result.stuck};
    }
  }
}

}  // namespace cairn::jepsen
