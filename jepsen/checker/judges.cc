#include "jepsen/checker/judges.h"

#include <absl/functional/function_ref.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <exception>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "jepsen/checker/known_mistakes.h"
#include "jepsen/checker/records.h"
#include "jepsen/checker/watch.h"

namespace cairn::jepsen {
namespace {

// "lost element (12 times), stale read".
std::string Summary(const std::map<std::string, std::int64_t, std::less<>>& counts) {
  std::string summary;
  for (const auto& [what, count] : counts) {
    if (!summary.empty()) summary += ", ";
    summary += count == 1 ? what : fmt::format("{} ({} times)", what, count);
  }
  return summary;
}

Verdict Judge(std::string check, const History& history, absl::FunctionRef<Judgement()> judge) {
  Verdict verdict{.check = std::move(check)};
  try {
    const Judgement judgement = judge();
    if (judgement.legal()) {
      if (!judgement.excused().empty()) {
        verdict.reason =
            fmt::format("except for known bugs of this server: {}", Summary(judgement.excused()));
      }
      return verdict;
    }
    verdict.answer = Answer::kIllegal;
    verdict.reason = Summary(judgement.counts());
    const Finding& first = judgement.findings().front();
    verdict.story = fmt::format("{}: {}", first.rule, first.reason);
    for (const std::size_t operation : first.operations) {
      verdict.blame.push_back(verdict.operations.size());
      verdict.operations.push_back(history.operations[operation]);
    }
  } catch (const std::exception& error) {  // A JSON field is missing or has the wrong type.
    verdict.answer = Answer::kUndecided;
    verdict.reason = fmt::format("the history does not match its workload: {}", error.what());
  }
  return verdict;
}

}  // namespace

Verdict JudgeListAppend(const History& history) {
  return Judge("strictly serializable lists", history,
               [&] { return CheckListAppend(ListTransactionsOf(history)); });
}
Verdict JudgeBank(const History& history) {
  return Judge("strictly serializable transfers", history,
               [&] { return CheckBank(BankOperationsOf(history)); });
}
Verdict JudgeBalances(const History& history) {
  return Judge("whole transfers", history, [&] { return CheckBalances(BalancesOf(history)); });
}
Verdict JudgeSets(const History& history) {
  return Judge("linearizable sets", history, [&] { return CheckSets(SetOperationsOf(history)); });
}
Verdict JudgeContracts(const History& history) {
  return Judge("API contracts", history, [&] {
    Judgement judgement;
    for (std::size_t i = 0; i < history.operations.size(); ++i) {
      const Operation& operation = history.operations[i];
      if (operation.f != "observe" || operation.outcome != Outcome::kOk) continue;
      const nlohmann::json& allowed = operation.fields.at("allowed");
      const nlohmann::json& value = operation.fields.at("value");
      if (std::find(allowed.begin(), allowed.end(), value) != allowed.end()) continue;
      judgement.Add({.rule = operation.fields.at("contract").get<std::string>(),
                     .reason = fmt::format("got {}, expected one of {}", value.dump(), allowed.dump()),
                     .operations = {i}});
    }
    return judgement;
  });
}

Verdict JudgeCounters(const History& history) {
  return Judge("unique numbers", history, [&] { return CheckCounters(CounterOperationsOf(history)); });
}
Verdict JudgeQueues(const History& history) {
  return Judge("queues in any order", history, [&] { return CheckQueues(QueueOperationsOf(history)); });
}
Verdict JudgeWatches(const History& history) {
  return Judge("watches", history, [&] { return CheckWatches(WatchHistoryOf(history)); });
}
Verdict JudgeLeases(const History& history) {
  return Judge("leases", history, [&] {
    return CheckLeases(LeaseOperationsOf(history),
                       {.faults_lose_renewals = IsKnown(kFaultsLoseRenewals, history.header)});
  });
}
Verdict JudgeLocks(const History& history) {
  return Judge("fenced locks", history,
               [&] { return CheckLocks(LockOperationsOf(history), /*fenced=*/true); });
}
Verdict JudgeUnfencedLocks(const History& history) {
  Verdict verdict =
      Judge("locks", history, [&] { return CheckLocks(LockOperationsOf(history), /*fenced=*/false); });
  // Expected of any lease-based lock: a paused process cannot learn that it lost the lock.
  if (verdict.reason.find("two holders") != std::string::npos) {
    verdict.reason += "; this is why fencing is needed (docs/locks.md)";
  }
  return verdict;
}

Verdict JudgeAuth(const History& history) {
  std::vector<AuthOperation> operations;
  Verdict verdict = Judge("access control", history, [&] {
    operations = AuthOperationsOf(history);
    return CheckAuth(operations, IsKnown(kWatchOutlivesPermission, history.header));
  });
  if (verdict.reason.empty()) {
    verdict.reason = fmt::format("{} operations, {} of them denied", operations.size(),
                                 std::ranges::count(operations, true, &AuthOperation::denied));
  }
  return verdict;
}

Verdict JudgeMembers(const History& history) {
  return Judge("linearizable list of members", history, [&] {
    return CheckMembers(MemberOperationsOf(history), IsKnown(kStaleMemberLists, history.header));
  });
}

}  // namespace cairn::jepsen
