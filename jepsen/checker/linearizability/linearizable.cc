#include "jepsen/checker/linearizability/linearizable.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "jepsen/checker/linearizability/budget.h"
#include "jepsen/checker/linearizability/key_check.h"
#include "jepsen/checker/linearizability/revision_order.h"
#include "jepsen/history/key_lines.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

constexpr std::string_view kName = "linearizable";

using Operations = std::span<const KeyOperation>;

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
