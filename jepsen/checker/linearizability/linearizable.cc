#include "jepsen/checker/linearizability/linearizable.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "jepsen/checker/analysis.h"
#include "jepsen/checker/linearizability/budget.h"
#include "jepsen/checker/linearizability/model_search.h"
#include "jepsen/checker/linearizability/register_search.h"
#include "jepsen/checker/linearizability/revision_order.h"
#include "jepsen/checker/linearizability/revision_search.h"
#include "jepsen/checker/linearizability/revision_walk.h"
#include "jepsen/checker/linearizability/shrink.h"
#include "jepsen/history/key_history.h"
#include "jepsen/history/key_lines.h"
#include "jepsen/model/append_text.h"
#include "jepsen/model/register.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

// The verdict on a subhistory, usually that of one key.
struct KeyVerdict {
  Validity validity = Validity::kValid;
  std::string explanation = {};               // Set if invalid.
  std::vector<KeyOperation> operations = {};  // The witness, if invalid.
};

KeyVerdict ToKeyVerdict(const RevisionVerdict& revision_verdict, std::span<const KeyOperation> operations);

// The index of the operation that completed last. REQUIRES: at least one completed.
std::size_t LastCompleted(const std::vector<KeyOperation>& operations);

using Operations = std::span<const KeyOperation>;

std::string ExplainWitness(const std::vector<KeyOperation>& operations, const TextPool& texts) {
  if (operations.empty()) return "";
  const std::size_t last = LastCompleted(operations);
  const std::string result = Describe(operations[last], texts);
  if (operations.size() == 1) {
    return fmt::format("{}: no earlier or concurrent operations explain this result", result);
  }
  const KeyOperation& other = operations[last == 0 ? 1 : 0];
  const bool stale = operations[last].call == KeyCall::kGet && other.call != KeyCall::kAppend &&
                     other.value != operations[last].value && other.end < operations[last].start;
  if (operations.size() == 2 && stale) {
    return fmt::format("{} began after {} completed, and no operation can have written {} in between", result,
                       Describe(other, texts), NameOf(operations[last].value, texts));
  }
  return fmt::format("{}: no order of these {} operations explains this result", result, operations.size());
}

KeyVerdict CheckValues(Operations operations, TextId initial, const TextPool& texts, Budget& budget,
                       Budget::Clock::duration shrink_time) {
  std::vector<RegisterCall> calls;
  for (std::uint32_t i = 0; i < operations.size(); ++i) {
    const KeyOperation& operation = operations[i];
    calls.push_back({.start = operation.start,
                     .end = operation.end,
                     .step = StepOf(operation),
                     .required = operation.known,
                     .operation = i});
  }
  const RegisterResult result = DecideRegister(calls, {initial}, budget);
  KeyVerdict found{.validity = result.validity};
  if (result.validity != Validity::kInvalid) return found;
  for (const std::size_t position :
       ShrinkRegisterWitness(calls, {initial}, *result.stuck, budget.Within(shrink_time))) {
    found.operations.push_back(operations[position]);
  }
  found.explanation = ExplainWitness(found.operations, texts);
  return found;
}

// The history as of time `end`: later completions become unknown outcomes.
std::vector<KeyOperation> KnownAt(Nanoseconds end, Operations operations) {
  std::vector<KeyOperation> part;
  for (KeyOperation operation : operations) {
    if (operation.start > end || (operation.end > end && operation.call == KeyCall::kGet)) continue;
    if (operation.end > end) {
      operation.end = KeyOperation::kNever;
      operation.known = false;
    }
    part.push_back(operation);
  }
  return part;
}

// Cuts the history at the completion of `stuck`, then drops the gets that the violation does not need.
template <typename SearchFn>
std::vector<KeyOperation> ShrinkWitness(Operations operations, std::size_t stuck, SearchFn run_search,
                                        Budget budget) {
  std::vector<KeyOperation> part = KnownAt(operations[stuck].end, operations);
  // RevisionSearch can also get stuck because of later completions.
  Budget first = budget.Within(std::chrono::seconds(1));
  if (run_search(part, first).first != Validity::kInvalid) part.assign(operations.begin(), operations.end());
  // Drops long runs of gets first, then shorter ones.
  for (std::size_t run = part.size(); run > 0; run /= 2) {
    for (std::size_t begin = 0; begin < part.size();) {
      if (budget.OutOfTime()) return part;
      std::vector<KeyOperation> smaller;
      for (std::size_t i = 0; i < part.size(); ++i) {
        if (i < begin || i >= begin + run || part[i].call != KeyCall::kGet) smaller.push_back(part[i]);
      }
      Budget own = budget.Within(std::chrono::milliseconds(50));
      if (smaller.size() < part.size() && run_search(smaller, own).first == Validity::kInvalid) {
        part = std::move(smaller);
      } else {
        begin += run;
      }
    }
  }
  return part;
}

// `run_search` returns the validity and, if invalid, the index at which it got stuck.
template <typename SearchFn>
KeyVerdict CheckBySearch(Operations operations, SearchFn run_search, const TextPool& texts, Budget& budget,
                         Budget::Clock::duration shrink_time) {
  const auto [result, stuck] = run_search(operations, budget);
  KeyVerdict found{.validity = result};
  if (result != Validity::kInvalid) return found;
  found.operations = ShrinkWitness(operations, stuck, run_search, budget.Within(shrink_time));
  found.explanation = ExplainWitness(found.operations, texts);
  return found;
}

// `begin` builds the initial model state for a subhistory.
template <typename Begin>
KeyVerdict CheckModel(Operations operations, Begin begin, const TextPool& texts, Budget& budget,
                      Budget::Clock::duration shrink_time) {
  const auto run_search = [&begin](Operations part, Budget& own) {
    ModelSearch<decltype(begin(part))> search(part);
    const Validity result = search.Run(begin(part), own);
    return std::pair(result, result == Validity::kInvalid ? search.stuck() : 0);
  };
  return CheckBySearch(operations, run_search, texts, budget, shrink_time);
}

KeyVerdict CheckAlongRevisions(Operations operations, TextId initial, const TextPool& texts, Budget& budget,
                               Budget::Clock::duration shrink_time) {
  const auto run_search = [initial](Operations part, Budget& own) {
    RevisionSearch search(part, initial);
    const Validity result = search.Run(own);
    return std::pair(result, result == Validity::kInvalid ? search.stuck() : 0);
  };
  return CheckBySearch(operations, run_search, texts, budget, shrink_time);
}

KeyVerdict CheckVersions(Operations operations, TextId initial, const TextPool& texts, Budget& budget,
                         Budget::Clock::duration shrink_time) {
  const RevisionVerdict revision_verdict = WalkByRevision(operations, texts);
  if (revision_verdict.validity != Validity::kUndecided) return ToKeyVerdict(revision_verdict, operations);
  const auto open = [](const KeyOperation& operation) { return operation.known && operation.revision == 0; };
  const auto begin = [initial](Operations) { return VersionedRegister{.value = initial}; };
  KeyVerdict found = std::none_of(operations.begin(), operations.end(), open)
                         ? CheckAlongRevisions(operations, initial, texts, budget, shrink_time)
                         : CheckModel(operations, begin, texts, budget, shrink_time);
  if (found.validity == Validity::kValid) return found;
  // Checking only the values may decide where the full search could not, and gives a smaller witness.
  Budget rest = budget.Within(std::chrono::seconds(5));
  KeyVerdict values = CheckValues(operations, initial, texts, rest, shrink_time);
  return values.validity == Validity::kInvalid ? values : found;
}

KeyVerdict CheckTexts(Operations operations, TextId initial, const TextPool& texts, Budget& budget,
                      Budget::Clock::duration shrink_time) {
  const auto begin = [&texts, initial](Operations part) { return AppendText(texts, initial, part); };
  return CheckModel(operations, begin, texts, budget, shrink_time);
}

KeyVerdict ToKeyVerdict(const RevisionVerdict& revision_verdict, Operations operations) {
  KeyVerdict found{.validity = revision_verdict.validity, .explanation = revision_verdict.explanation};
  for (const std::size_t position : revision_verdict.operations)
    found.operations.push_back(operations[position]);
  return found;
}

// Whether any response carries a revision or a version.
bool HasRevisions(Operations operations) {
  return std::any_of(operations.begin(), operations.end(), [](const KeyOperation& operation) {
    return operation.revision != 0 || operation.mod_revision != 0 || operation.version > 0;
  });
}

std::size_t LastCompleted(const std::vector<KeyOperation>& operations) {
  const auto later = [](const KeyOperation& a, const KeyOperation& b) {
    return a.known && b.known ? a.end < b.end : b.known;
  };
  return static_cast<std::size_t>(std::max_element(operations.begin(), operations.end(), later) -
                                  operations.begin());
}

// Checks one key for linearizability with the cheapest method that decides (docs/internals/torture.md).
// Spends up to `shrink_time` minimizing a witness. An empty string as `initial` selects the append model.
// REQUIRES: sorted by revision, if HasRevisions().
KeyVerdict CheckKey(Operations operations, TextId initial, const TextPool& texts, Budget& budget,
                    Budget::Clock::duration shrink_time) {
  if (initial != kNoText && texts.TextOf(initial).empty()) {
    return CheckTexts(operations, initial, texts, budget, shrink_time);
  }
  if (HasRevisions(operations)) return CheckVersions(operations, initial, texts, budget, shrink_time);
  return CheckValues(operations, initial, texts, budget, shrink_time);
}

constexpr std::string_view kName = "linearizable";

HistoryVerdict VerdictOf(const KeyVerdict& found, std::string reason, const TextPool& texts) {
  HistoryVerdict verdict{
      .check = std::string(kName), .validity = found.validity, .reason = std::move(reason)};
  verdict.explanation = found.explanation;
  for (const KeyOperation& operation : found.operations) {
    verdict.operations.push_back(ToOperation(operation, texts));
  }
  if (found.operations.size() == 2) {
    verdict.blame = {0, 1};
  } else if (!found.operations.empty()) {
    verdict.blame = {LastCompleted(found.operations)};
  }
  return verdict;
}

// Combines the verdicts of all keys.
class Tally {
 public:
  void Add(KeyVerdict found) {
    ++keys_;
    if (found.validity == Validity::kInvalid) {
      // Keep the smallest witness.
      if (invalid_++ == 0 || found.operations.size() < worst_.operations.size()) worst_ = std::move(found);
    } else if (found.validity == Validity::kUndecided) {
      ++undecided_;
    }
  }

  bool any_invalid() const { return invalid_ > 0; }

  HistoryVerdict Sum(const TextPool& texts, const char* exhausted_resource) const {
    if (invalid_ > 0) {
      std::string reason = "the history is not linearizable";
      if (keys_ > 1) reason = fmt::format("{} of {} keys are not linearizable", invalid_, keys_);
      return VerdictOf(worst_, std::move(reason), texts);
    }
    if (undecided_ == 0) return VerdictOf({}, "", texts);
    return VerdictOf({.validity = Validity::kUndecided},
                     fmt::format("no verdict for {} of {} keys: {} ran out", undecided_, keys_,
                                 exhausted_resource == nullptr ? "time" : exhausted_resource),
                     texts);
  }

 private:
  std::size_t keys_ = 0;
  std::size_t invalid_ = 0;
  std::size_t undecided_ = 0;
  KeyVerdict worst_;
};

}  // namespace

HistoryVerdict CheckLinearizable(KeyHistory& history, const CheckLimits& limits) {
  Budget budget(Budget::Clock::now() + limits.time, limits.bytes);
  std::vector<KeyOperation>& operations = history.operations;
  if (HasRevisions(operations)) {
    SortByRevision(operations, /*by_key=*/false);
    const RevisionVerdict revision_verdict = CheckRevisionsAgainstTime(operations, history.texts);
    if (revision_verdict.validity == Validity::kInvalid) {
      return VerdictOf(ToKeyVerdict(revision_verdict, operations),
                       "revision order contradicts real-time order", history.texts);
    }
  }
  SortByRevision(operations, /*by_key=*/true);
  Tally tally;
  std::vector<Operations> hard;
  // Only the first witness is shrunk; further violations are counted.
  const auto shrink_time = [&tally] { return std::chrono::seconds(tally.any_invalid() ? 0 : 2); };
  for (auto begin = operations.begin(); begin != operations.end();) {
    const auto end = std::find_if(begin, operations.end(),
                                  [&](const KeyOperation& operation) { return operation.key != begin->key; });
    const Operations key(begin, end);
    begin = end;
    // Hard keys are deferred, since another key may show a violation at once.
    Budget share = budget.Within(std::chrono::seconds(2));
    KeyVerdict found{.validity = Validity::kUndecided};
    if (key.size() < operations.size())
      found = CheckKey(key, history.initial, history.texts, share, shrink_time());
    if (found.validity == Validity::kUndecided) {
      hard.push_back(key);
    } else {
      tally.Add(std::move(found));
    }
  }
  const char* exhausted_resource = nullptr;
  for (const Operations key : hard) {
    if (tally.any_invalid()) break;  // The verdict is final.
    Budget rest = budget;
    tally.Add(CheckKey(key, history.initial, history.texts, rest, shrink_time()));
    if (rest.exhausted_resource() != nullptr) exhausted_resource = rest.exhausted_resource();
  }
  return tally.Sum(history.texts, exhausted_resource);
}

HistoryVerdict CheckRegister(const History& history) {
  absl::StatusOr<KeyHistory> keys = ToKeyHistory(history);
  if (!keys.ok()) {
    return {.check = std::string(kName),
            .validity = Validity::kUndecided,
            .reason = std::string(MessageOf(keys.status()))};
  }
  return CheckLinearizable(*keys, {});
}

}  // namespace cairn::jepsen
