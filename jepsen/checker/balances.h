#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "jepsen/checker/analysis.h"
#include "jepsen/checker/call.h"

namespace cairn::jepsen {

// An atomic read of all accounts of a bank.
struct BalancesRead {
  Call call;
  std::vector<std::int64_t> balances;
};

// Checks that every read has the same total and no negative balance. For Jepsen's bank histories, which
// record only balances; bank.h checks cairn's own more strictly.
//
// Rules: "total", "negative balance".
Analysis CheckBalances(std::span<const BalancesRead> reads);

}  // namespace cairn::jepsen
