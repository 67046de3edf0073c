#pragma once

#include "jepsen/checker/verdict.h"
#include "jepsen/history/operation.h"

namespace cairn::jepsen {

// Whether transactions that read and write registers (the workload `rw-register`) are strictly serializable:
// each took effect at a single moment between its start and its end. Registers begin with nothing.
//
// Exact, and therefore a search: values do not say in which order they came. Registers that no transaction
// ties together are searched one after the other.
Verdict JudgeRegisterTransactions(const History& history);

}  // namespace cairn::jepsen
