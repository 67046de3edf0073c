#include "jepsen/checker/balances.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>

namespace cairn::jepsen {
namespace {

std::int64_t TotalOf(const BalancesRead& read) {
  return std::accumulate(read.balances.begin(), read.balances.end(), std::int64_t{0});
}

}  // namespace

Analysis CheckBalances(std::span<const BalancesRead> reads) {
  Analysis analysis;
  for (const BalancesRead& read : reads) {
    const BalancesRead& first = reads.front();
    if (TotalOf(read) != TotalOf(first)) {
      analysis.Add(
          {.rule = "total",
           .reason = fmt::format("{} read a total balance of {}, but {} read {}", Describe(first.call),
                                 TotalOf(first), Describe(read.call), TotalOf(read)),
           .operations = {first.call.operation, read.call.operation}});
    }
    const auto least = std::ranges::min_element(read.balances);
    if (least != read.balances.end() && *least < 0) {
      analysis.Add({.rule = "negative balance",
                    .reason = fmt::format("{} read {} in an account", Describe(read.call), *least),
                    .operations = {read.call.operation}});
    }
  }
  return analysis;
}

}  // namespace cairn::jepsen
