#pragma once

#include "jepsen/checker/analysis.h"
#include "jepsen/history/operation.h"

namespace cairn::jepsen {

// Checks the `rw-register` workload for strict serializability. Registers start empty.
//
// Values do not reveal their version order, so an exact check needs a search. Groups of registers that share
// no transaction are searched separately.
HistoryVerdict CheckRegisterTransactions(const History& history);

}  // namespace cairn::jepsen
