#pragma once

#include <string_view>

#include "jepsen/checker/analysis.h"
#include "jepsen/history/operation.h"

namespace cairn::jepsen {

// Adapters from the checkers of typed records to the Checker signature. A history with a
// missing field is undecided.
HistoryVerdict CheckListAppendHistory(const History& history);
HistoryVerdict CheckAuthHistory(const History& history);
HistoryVerdict CheckBankHistory(const History& history);
HistoryVerdict CheckSetHistory(const History& history);
HistoryVerdict CheckContractHistory(const History& history);
HistoryVerdict CheckCounterHistory(const History& history);
HistoryVerdict CheckSerializableHistory(const History& history);
HistoryVerdict CheckWatchHistory(const History& history);
HistoryVerdict CheckLeaseHistory(const History& history);
HistoryVerdict CheckLockHistory(const History& history);
HistoryVerdict CheckUnfencedLockHistory(const History& history);
HistoryVerdict CheckMemberHistory(const History& history);

// Checks one guarantee of a history.
using Checker = HistoryVerdict (*)(const History& history);

// The checker of a workload; null if it is unknown.
Checker CheckerOf(std::string_view workload);

}  // namespace cairn::jepsen
