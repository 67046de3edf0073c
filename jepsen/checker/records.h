#pragma once

#include <vector>

#include "jepsen/checker/auth.h"
#include "jepsen/checker/balances.h"
#include "jepsen/checker/bank.h"
#include "jepsen/checker/counter.h"
#include "jepsen/checker/lease.h"
#include "jepsen/checker/list_append.h"
#include "jepsen/checker/lock.h"
#include "jepsen/checker/member_list.h"
#include "jepsen/checker/queue.h"
#include "jepsen/checker/sets.h"
#include "jepsen/checker/watch_history.h"
#include "jepsen/history/operation.h"

namespace cairn::jepsen {

// Histories as the checkers of each workload want them; jepsen/README.md has the fields. Call::operation is
// the place in `history`. Reads that were not answered are left out, for they say nothing.
//
// They throw nlohmann::json::exception, whose words name the field, if one is missing or is of another type.
std::vector<ListTransaction> ListTransactionsOf(const History& history);
std::vector<AuthOperation> AuthOperationsOf(const History& history);
std::vector<BankOperation> BankOperationsOf(const History& history);
std::vector<BalancesRead> BalancesOf(const History& history);
std::vector<SetOperation> SetOperationsOf(const History& history);
std::vector<CounterOperation> CounterOperationsOf(const History& history);
std::vector<LeaseOperation> LeaseOperationsOf(const History& history);
std::vector<LockOperation> LockOperationsOf(const History& history);
std::vector<MemberOperation> MemberOperationsOf(const History& history);
std::vector<QueueOperation> QueueOperationsOf(const History& history);
WatchHistory WatchHistoryOf(const History& history);

}  // namespace cairn::jepsen
