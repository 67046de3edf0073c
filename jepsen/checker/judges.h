#pragma once

#include "jepsen/checker/verdict.h"
#include "jepsen/history/operation.h"

namespace cairn::jepsen {

// Adapters from the checkers of typed records to the Checker signature (registry.h). A history with a missing
// field is undecided.
Verdict JudgeListAppend(const History& history);
Verdict JudgeAuth(const History& history);
Verdict JudgeBank(const History& history);
Verdict JudgeBalances(const History& history);
Verdict JudgeSets(const History& history);
Verdict JudgeContracts(const History& history);
Verdict JudgeCounters(const History& history);
Verdict JudgeQueues(const History& history);
Verdict JudgeWatches(const History& history);
Verdict JudgeLeases(const History& history);
Verdict JudgeLocks(const History& history);
Verdict JudgeUnfencedLocks(const History& history);
Verdict JudgeMembers(const History& history);

}  // namespace cairn::jepsen
