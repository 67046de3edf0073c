#include "jepsen/checker/registry.h"

#include "jepsen/checker/judges.h"
#include "jepsen/checker/linearizability/linearizable.h"
#include "jepsen/checker/transactions/register_transactions.h"

namespace cairn::jepsen {
namespace {

struct Row {
  std::string_view workload;
  std::vector<Checker> checkers;
};

const std::vector<Row>& Table() {
  static const auto& table = *new std::vector<Row>{
      {"register", {CheckRegister}},
      {"list-append", {JudgeListAppend}},
      {"rw-register", {JudgeRegisterTransactions}},
      {"bank", {JudgeBank}},
      {"balances", {JudgeBalances}},
      {"sets", {JudgeSets}},
      {"contracts", {JudgeContracts}},
      {"counter", {JudgeCounters}},
      {"queue", {JudgeQueues}},
      {"watch", {JudgeWatches}},
      {"lease", {JudgeLeases}},
      {"lock", {JudgeLocks}},
      {"lock-unfenced", {JudgeUnfencedLocks}},
      {"auth", {JudgeAuth}},
      {"members", {JudgeMembers}},
  };
  return table;
}

}  // namespace

std::vector<Checker> CheckersOf(std::string_view workload) {
  for (const Row& row : Table()) {
    if (row.workload == workload) return row.checkers;
  }
  return {};
}

}  // namespace cairn::jepsen
