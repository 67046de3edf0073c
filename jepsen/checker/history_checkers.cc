#include "jepsen/checker/history_checkers.h"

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

#include "jepsen/checker/analysis.h"
#include "jepsen/checker/linearizability/linearizable.h"
#include "jepsen/checker/records.h"
#include "jepsen/checker/watch.h"
#include "raft/base/join_text.h"
#include "raft/json/json.h"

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

HistoryVerdict RunChecker(std::string check, const History& history, absl::FunctionRef<Analysis()> analyze) {
  HistoryVerdict verdict{.check = std::move(check)};
  try {
    const Analysis analysis = analyze();
    if (analysis.valid()) {
      std::vector<std::string> caveats = analysis.notes();
      if (!analysis.tolerated().empty())
        caveats.push_back("except for known bugs of this server: " + Summary(analysis.tolerated()));
      verdict.reason = JoinText(caveats, "; ");
      return verdict;
    }
    verdict.validity = Validity::kInvalid;
    verdict.reason = Summary(analysis.counts());
    const Anomaly& first = analysis.anomalies().front();
    verdict.explanation = fmt::format("{}: {}", first.rule, first.reason);
    for (const std::size_t operation : first.operations) {
      verdict.blame.push_back(verdict.operations.size());
      verdict.operations.push_back(history.operations[operation]);
    }
  } catch (const std::exception& error) {  // A JSON field is missing or has the wrong type.
    verdict.validity = Validity::kUndecided;
    verdict.reason = fmt::format("the history does not match its workload: {}", error.what());
  }
  return verdict;
}

}  // namespace

HistoryVerdict CheckListAppendHistory(const History& history) {
  return RunChecker("strictly serializable lists", history,
                    [&] { return CheckListAppend(ListTransactionsOf(history)); });
}
HistoryVerdict CheckBankHistory(const History& history) {
  return RunChecker("strictly serializable transfers", history,
                    [&] { return CheckBank(BankOperationsOf(history)); });
}
HistoryVerdict CheckSetHistory(const History& history) {
  return RunChecker("linearizable sets", history, [&] { return CheckSets(SetOperationsOf(history)); });
}
HistoryVerdict CheckContractHistory(const History& history) {
  return RunChecker("API contracts", history, [&] {
    Analysis analysis;
    for (std::size_t i = 0; i < history.operations.size(); ++i) {
      const Operation& operation = history.operations[i];
      if (operation.f != "observe" || operation.outcome != CallOutcome::kOk) continue;
      const nlohmann::json& allowed = operation.fields.at("allowed");
      const nlohmann::json& value = operation.fields.at("value");
      if (std::ranges::contains(allowed, value)) continue;
      analysis.Add({.rule = operation.fields.at("contract").get<std::string>(),
                    .reason = fmt::format("got {}, expected one of {}", DumpJson(value), DumpJson(allowed)),
                    .operations = {i}});
    }
    return analysis;
  });
}

HistoryVerdict CheckCounterHistory(const History& history) {
  return RunChecker("unique numbers", history, [&] { return CheckCounters(CounterOperationsOf(history)); });
}
HistoryVerdict CheckSerializableHistory(const History& history) {
  return RunChecker("serializable reads", history,
                    [&] { return CheckSerializableReads(SerializableHistoryOf(history)); });
}
HistoryVerdict CheckWatchHistory(const History& history) {
  return RunChecker("watches", history, [&] { return CheckWatches(WatchHistoryOf(history)); });
}
HistoryVerdict CheckLeaseHistory(const History& history) {
  return RunChecker("leases", history, [&] {
    return CheckLeases(LeaseOperationsOf(history),
                       {.faults_lose_renewals = IsKnown(kFaultsLoseRenewals, history.header)});
  });
}
HistoryVerdict CheckLockHistory(const History& history) {
  return RunChecker("fenced locks", history,
                    [&] { return CheckLocks(LockOperationsOf(history), /*fenced=*/true); });
}
HistoryVerdict CheckUnfencedLockHistory(const History& history) {
  HistoryVerdict verdict =
      RunChecker("locks", history, [&] { return CheckLocks(LockOperationsOf(history), /*fenced=*/false); });
  // Expected of any lease-based lock: a paused process cannot learn that it lost the lock.
  if (verdict.reason.contains("two holders")) {
    verdict.reason += "; this is why fencing is needed (docs/applications/locks.md)";
  }
  return verdict;
}

HistoryVerdict CheckAuthHistory(const History& history) {
  std::vector<AuthOperation> operations;
  HistoryVerdict verdict = RunChecker("access control", history, [&] {
    operations = AuthOperationsOf(history);
    return CheckAuth(operations, IsKnown(kWatchOutlivesPermission, history.header));
  });
  if (verdict.reason.empty()) {
    verdict.reason = fmt::format("{} operations, {} of them denied", operations.size(),
                                 std::ranges::count(operations, true, &AuthOperation::denied));
  }
  return verdict;
}

HistoryVerdict CheckMemberHistory(const History& history) {
  return RunChecker("linearizable list of members", history, [&] {
    return CheckMembers(MemberOperationsOf(history), IsKnown(kStaleMemberLists, history.header));
  });
}

Checker CheckerOf(std::string_view workload) {
  static const auto& checkers = *new std::map<std::string_view, Checker>{
      {"register", CheckRegister},         {"list-append", CheckListAppendHistory},
      {"bank", CheckBankHistory},          {"sets", CheckSetHistory},
      {"contracts", CheckContractHistory}, {"space", CheckContractHistory},
      {"counter", CheckCounterHistory},    {"serializable", CheckSerializableHistory},
      {"watch", CheckWatchHistory},        {"lease", CheckLeaseHistory},
      {"lock", CheckLockHistory},          {"lock-unfenced", CheckUnfencedLockHistory},
      {"auth", CheckAuthHistory},          {"members", CheckMemberHistory},
  };
  const auto found = checkers.find(workload);
  return found == checkers.end() ? nullptr : found->second;
}

}  // namespace cairn::jepsen
