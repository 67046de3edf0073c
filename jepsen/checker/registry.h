#pragma once

#include <string_view>
#include <vector>

#include "jepsen/checker/verdict.h"
#include "jepsen/history/operation.h"

namespace cairn::jepsen {

// Checks one guarantee of a history.
using Checker = HistoryVerdict (*)(const History& history);

// The checkers of a workload; empty if it is unknown.
std::vector<Checker> CheckersOf(std::string_view workload);

}  // namespace cairn::jepsen
