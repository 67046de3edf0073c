#include "jepsen/checker/linearizability/key_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

#include "jepsen/checker/linearizability/model_search.h"
#include "jepsen/checker/linearizability/register_calls.h"
#include "jepsen/checker/linearizability/revision_search.h"
#include "jepsen/checker/linearizability/revision_walk.h"
#include "jepsen/checker/linearizability/smallest.h"
#include "jepsen/checker/linearizability/words.h"
#include "jepsen/model/append_text.h"
#include "jepsen/model/step.h"
#include "jepsen/model/versioned_register.h"

namespace cairn::jepsen {
namespace {

using Operations = std::span<const KeyOperation>;

std::string StoryOf(const std::vector<KeyOperation>& operations, const Texts& texts) {
  if (operations.empty()) return "";
  const std::size_t last = LastAnswered(operations);
  const std::string answer = Describe(operations[last], texts);
  if (operations.size() == 1) {
    return fmt::format("{}: no earlier or concurrent operations explain this result", answer);
  }
  const KeyOperation& other = operations[last == 0 ? 1 : 0];
  const bool stale = operations[last].call == KeyCall::kGet && other.call != KeyCall::kAppend &&
                     other.value != operations[last].value && other.end < operations[last].start;
  if (operations.size() == 2 && stale) {
    return fmt::format("{} began after {} completed, and no operation can have written {} in between", answer,
                       Describe(other, texts), NameOf(operations[last].value, texts));
  }
  return fmt::format("{}: no order of these {} operations explains this result", answer, operations.size());
}

KeyVerdict CheckValues(Operations operations, TextId initial, const Texts& texts, Budget& budget,
                       Budget::Clock::duration story) {
  std::vector<RegisterCall> calls;
  for (std::uint32_t i = 0; i < operations.size(); ++i) {
    const KeyOperation& operation = operations[i];
    calls.push_back({.start = operation.start,
                     .end = operation.end,
                     .step = StepOf(operation),
                     .must = operation.known,
                     .operation = i});
  }
  const RegisterResult result = DecideRegister(calls, {initial}, budget);
  KeyVerdict found{.answer = result.answer};
  if (result.answer != Answer::kIllegal) return found;
  for (const std::size_t place : SmallestIllegal(calls, {initial}, *result.stuck, budget.Within(story))) {
    found.operations.push_back(operations[place]);
  }
  found.story = StoryOf(found.operations, texts);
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
template <typename Judge>
std::vector<KeyOperation> SmallestFor(Operations operations, std::size_t stuck, Judge judge, Budget budget) {
  std::vector<KeyOperation> part = KnownAt(operations[stuck].end, operations);
  // RevisionSearch can also get stuck because of later completions.
  Budget first = budget.Within(std::chrono::seconds(1));
  if (judge(part, first).first != Answer::kIllegal) part.assign(operations.begin(), operations.end());
  // Drops long runs of gets first, then shorter ones.
  for (std::size_t run = part.size(); run > 0; run /= 2) {
    for (std::size_t begin = 0; begin < part.size();) {
      if (budget.OutOfTime()) return part;
      std::vector<KeyOperation> smaller;
      for (std::size_t i = 0; i < part.size(); ++i) {
        if (i < begin || i >= begin + run || part[i].call != KeyCall::kGet) smaller.push_back(part[i]);
      }
      Budget own = budget.Within(std::chrono::milliseconds(50));
      if (smaller.size() < part.size() && judge(smaller, own).first == Answer::kIllegal) {
        part = std::move(smaller);
      } else {
        begin += run;
      }
    }
  }
  return part;
}

// `run_search` returns the validity and, if invalid, the index at which it got stuck.
template <typename Judge>
KeyVerdict CheckBySearch(Operations operations, Judge judge, const Texts& texts, Budget& budget,
                         Budget::Clock::duration story) {
  const auto [answer, stuck] = judge(operations, budget);
  KeyVerdict found{.answer = answer};
  if (answer != Answer::kIllegal) return found;
  found.operations = SmallestFor(operations, stuck, judge, budget.Within(story));
  found.story = StoryOf(found.operations, texts);
  return found;
}

// `begin` builds the initial model state for a subhistory.
template <typename Begin>
KeyVerdict CheckModel(Operations operations, Begin begin, const Texts& texts, Budget& budget,
                      Budget::Clock::duration story) {
  const auto judge = [&begin](Operations part, Budget& own) {
    ModelSearch<decltype(begin(part))> search(part);
    const Answer answer = search.Run(begin(part), own);
    return std::pair(answer, answer == Answer::kIllegal ? search.stuck() : 0);
  };
  return CheckBySearch(operations, judge, texts, budget, story);
}

KeyVerdict CheckAlongRevisions(Operations operations, TextId initial, const Texts& texts, Budget& budget,
                               Budget::Clock::duration story) {
  const auto judge = [initial](Operations part, Budget& own) {
    RevisionSearch search(part, initial);
    const Answer answer = search.Run(own);
    return std::pair(answer, answer == Answer::kIllegal ? search.stuck() : 0);
  };
  return CheckBySearch(operations, judge, texts, budget, story);
}

KeyVerdict CheckVersions(Operations operations, TextId initial, const Texts& texts, Budget& budget,
                         Budget::Clock::duration story) {
  const RevisionRuling ruling = WalkByRevision(operations, texts);
  if (ruling.answer != Answer::kUndecided) return ToKeyVerdict(ruling, operations);
  const auto open = [](const KeyOperation& operation) { return operation.known && operation.revision == 0; };
  const auto begin = [initial](Operations) { return VersionedRegister{.value = initial}; };
  KeyVerdict found = std::none_of(operations.begin(), operations.end(), open)
                         ? CheckAlongRevisions(operations, initial, texts, budget, story)
                         : CheckModel(operations, begin, texts, budget, story);
  if (found.answer == Answer::kLegal) return found;
  // Checking only the values may decide where the full search could not, and gives a smaller witness.
  Budget rest = budget.Within(std::chrono::seconds(5));
  KeyVerdict values = CheckValues(operations, initial, texts, rest, story);
  return values.answer == Answer::kIllegal ? values : found;
}

KeyVerdict CheckTexts(Operations operations, TextId initial, const Texts& texts, Budget& budget,
                      Budget::Clock::duration story) {
  const auto begin = [&texts, initial](Operations part) { return AppendText(texts, initial, part); };
  return CheckModel(operations, begin, texts, budget, story);
}

}  // namespace

KeyVerdict ToKeyVerdict(const RevisionRuling& ruling, Operations operations) {
  KeyVerdict found{.answer = ruling.answer, .story = ruling.story};
  for (const std::size_t place : ruling.operations) found.operations.push_back(operations[place]);
  return found;
}

bool TellsRevisions(Operations operations) {
  return std::any_of(operations.begin(), operations.end(), [](const KeyOperation& operation) {
    return operation.revision != 0 || operation.mod_revision != 0 || operation.version > 0;
  });
}

std::size_t LastAnswered(const std::vector<KeyOperation>& operations) {
  const auto later = [](const KeyOperation& a, const KeyOperation& b) {
    return a.known && b.known ? a.end < b.end : b.known;
  };
  return static_cast<std::size_t>(std::max_element(operations.begin(), operations.end(), later) -
                                  operations.begin());
}

KeyVerdict CheckKey(Operations operations, TextId initial, const Texts& texts, Budget& budget,
                    Budget::Clock::duration story) {
  if (initial != kNoText && texts.TextOf(initial).empty()) {
    return CheckTexts(operations, initial, texts, budget, story);
  }
  if (TellsRevisions(operations)) return CheckVersions(operations, initial, texts, budget, story);
  return CheckValues(operations, initial, texts, budget, story);
}

}  // namespace cairn::jepsen
