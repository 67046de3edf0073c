#pragma once

#include <vector>

#include "jepsen/checker/auth.h"
#include "jepsen/checker/bank.h"
#include "jepsen/checker/counter.h"
#include "jepsen/checker/event_log.h"
#include "jepsen/checker/lease.h"
#include "jepsen/checker/list_append.h"
#include "jepsen/checker/lock.h"
#include "jepsen/checker/member_list.h"
#include "jepsen/checker/serializable.h"
#include "jepsen/checker/sets.h"
#include "jepsen/history/operation.h"

namespace cairn::jepsen {

// Conversions from a history (docs/formats/history.md) to each checker's typed records. Call::operation is
// the index in `history`. Incomplete reads carry no information and are dropped.
//
// All throw nlohmann::json::exception if a field is missing or has the wrong type.
std::vector<ListTransaction> ListTransactionsOf(const History& history);
std::vector<AuthOperation> AuthOperationsOf(const History& history);
std::vector<BankOperation> BankOperationsOf(const History& history);
std::vector<SetOperation> SetOperationsOf(const History& history);
std::vector<CounterOperation> CounterOperationsOf(const History& history);
std::vector<LeaseOperation> LeaseOperationsOf(const History& history);
std::vector<LockOperation> LockOperationsOf(const History& history);
std::vector<MemberOperation> MemberOperationsOf(const History& history);
SerializableHistory SerializableHistoryOf(const History& history);
WatchHistory WatchHistoryOf(const History& history);

}  // namespace cairn::jepsen
