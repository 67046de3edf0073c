#pragma once

#include "jepsen/checker/verdict.h"
#include "jepsen/history/operation.h"

namespace cairn::jepsen {

// The checkers of this folder that work on records of their own, as the table of workloads (registry.cc)
// wants them. A history that lacks a field is not decided.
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
