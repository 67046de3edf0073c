#include "kv/feature/etcd/swap/etcd_release.h"

#include <absl/strings/numbers.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <climits>
#include <string>

namespace cairn::kv::etcd::swap {
namespace {

struct ReleaseSeries {
  std::string_view prefix;
  std::array<unsigned, 3> first_patch;  // Of each level after kTopLevel, from etcd's changelogs.
};

constexpr auto kReleaseSeries = std::to_array<ReleaseSeries>({
    {.prefix = "3.4.", .first_patch = {42, 44, UINT_MAX}},
    {.prefix = "3.5.", .first_patch = {28, 30, 33}},
    {.prefix = "3.6.", .first_patch = {9, 11, 14}},
    {.prefix = "3.7.", .first_patch = {0, 0, 1}},
});

}  // namespace

absl::StatusOr<PossibleChecks> ChecksOfRelease(std::string_view release, std::string_view storage_version) {
  if (release.empty())
    return PossibleChecks{.least = storage_version >= "3.7" ? TxnChecks::kPutOptions : TxnChecks::kTopLevel};
  const std::string_view number = release.substr(release.starts_with('v') ? 1 : 0);
  for (const ReleaseSeries& series : kReleaseSeries) {
    unsigned patch = 0;
    if (!number.starts_with(series.prefix) ||
        !absl::SimpleAtoi(std::string(number.substr(series.prefix.size())), &patch))
      continue;
    const auto checks = static_cast<TxnChecks>(
        std::ranges::count_if(series.first_patch, [&](unsigned first) { return first <= patch; }));
    return PossibleChecks{.least = checks, .most = checks};
  }
  return absl::InvalidArgumentError(
      fmt::format("--previous-etcd-version is '{}'; give a release of 3.4 to 3.7, such as 3.5.16", release));
}

}  // namespace cairn::kv::etcd::swap
