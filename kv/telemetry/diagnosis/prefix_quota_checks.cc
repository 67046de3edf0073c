#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <map>
#include <string_view>

#include "kv/model/prefix_quota.h"
#include "kv/telemetry/diagnosis/checks.h"

namespace cairn::kv::diagnosis {
namespace {

void CheckPrefixUsage(const cairn::v1::QuotaUsage& quota, const Commands& commands, Findings& out) {
  if (UsageOf(quota).UsedRatio() < PrefixUsage::kNearlyFull) return;
  const std::string bytes = quota.has_live_bytes()
                                ? fmt::format("{} of {} bytes, {} bytes of history", quota.live_bytes(),
                                              quota.limit_bytes(), quota.bytes() - quota.live_bytes())
                                : fmt::format("{} of {} bytes", quota.bytes(), quota.limit_bytes());
  out.push_back(
      {.check = "prefix-quota",
       .cause = fmt::format("The prefix {} has used 80 % of its quota or more", PrefixText(quota.prefix())),
       .evidence =
           fmt::format("It has {} and {}{} keys. {} of its {} requests failed for lack of space.", bytes,
                       quota.keys(), quota.limit_keys() > 0 ? fmt::format(" of {}", quota.limit_keys()) : "",
                       quota.rejections(), quota.requests()),
       .advice = "Raise the quota, or delete keys. Deleted and overwritten values count as history until a "
                 "compaction, which `cairnctl compaction` starts at once.",
       .command = commands.Ctl("quota list")});
}

// The size that the member's store can reach; infinite if it is unknown.
double CapacityOf(const MemberReport& member) {
  const auto& details = member.details();
  double bytes = std::numeric_limits<double>::infinity();
  if (details.disk_free_bytes() > 0)
    bytes = static_cast<double>(details.disk_free_bytes()) + static_cast<double>(member.status().dbsize());
  return details.quota_bytes() > 0 ? std::min(bytes, static_cast<double>(details.quota_bytes())) : bytes;
}

}  // namespace

PrefixQuotas ClusterQuotas(const Reports& all) {
  const auto newest = std::ranges::max_element(all, {}, [](const MemberReport& each) {
    return each.has_details() ? each.status().raftappliedindex() : 0;
  });
  if (newest == all.end()) return {};
  PrefixQuotas quotas = newest->details().quotas();
  std::map<std::string_view, cairn::v1::QuotaUsage*> by_prefix;
  for (cairn::v1::QuotaUsage& quota : quotas) {
    by_prefix[quota.prefix()] = &quota;
    quota.set_used_ratio(UsageOf(quota).UsedRatio());  // Earlier releases do not report it.
  }
  for (const MemberReport& member : all) {
    if (&member == &*newest) continue;
    for (const cairn::v1::QuotaUsage& own : member.details().quotas()) {
      const auto sum = by_prefix.find(own.prefix());
      if (sum == by_prefix.end()) continue;
      sum->second->set_requests(sum->second->requests() + own.requests());
      sum->second->set_rejections(sum->second->rejections() + own.rejections());
    }
  }
  return quotas;
}

void CheckNearMiss(const cairn::v1::QuotaUsage& quota, const Commands& commands, Findings& out) {
  if (quota.near_miss().empty()) return;
  out.push_back(
      {.check = "prefix-quota-unused",
       .cause = fmt::format("The quota of '{}' matches no key and no role", PrefixText(quota.prefix())),
       .evidence = fmt::format("'{}' does, and has no quota.", PrefixText(quota.near_miss())),
       .advice = "A prefix is compared byte for byte. Remove this quota, and set it for that prefix.",
       .command = commands.Ctl("quota list -w json")});
}

// Only notes: a job of the operator's may compact, and tenants seldom fill their quotas all at once.
void CheckPrefixQuotaSetup(const Reports& all, const PrefixQuotas& quotas, const Commands& commands,
                           Findings& out) {
  if (quotas.empty() || all.empty()) return;
  const auto keeps_all =
      std::ranges::find_if(all, [](const auto& each) { return each.details().keeps_all_history(); });
  if (keeps_all != all.end()) {
    out.push_back(
        {.check = "prefix-quota-no-compaction",
         .severity = Severity::kNote,
         .cause = "There is no automatic compaction, so history will fill the prefix quotas",
         .evidence = DisplayName(*keeps_all) + " keeps all history.",
         .advice = "Unless root compacts regularly, start each member with --auto-compaction-retention=1h.",
         .command = commands.Ctl("quota list")});
  }
  constexpr double kIndexAndDeadBytes = 5.0 / 3;
  double allowed = 0;
  for (const auto& quota : quotas)
    allowed += kIndexAndDeadBytes * PrefixUsage::kMaxMultiple * static_cast<double>(quota.limit_bytes());
  const MemberReport& smallest = *std::ranges::min_element(all, {}, CapacityOf);
  if (allowed <= CapacityOf(smallest)) return;
  out.push_back(
      {.check = "prefix-quotas-exceed-disk",
       .severity = Severity::kNote,
       .cause = "The prefix quotas allow more than a store can hold",
       .evidence = fmt::format(
           "With history and indexes they can take {:.0f} MB, and the disk or --quota-backend-bytes "
           "limits {} to {:.0f} MB.",
           allowed / 1e6, DisplayName(smallest), CapacityOf(smallest) / 1e6),
       .advice = "A full store stops all tenants. Lower the quotas, or give the members more space.",
       .command = commands.Ctl("quota list")});
}

void CheckPrefixQuotas(const Reports& all, const PrefixQuotas& quotas, const Commands& commands,
                       Findings& out) {
  constexpr std::size_t kMaxFindings = 20;
  for (const auto check : {&CheckPrefixUsage, &CheckNearMiss}) {
    for (const std::size_t before = out.size(); const cairn::v1::QuotaUsage& quota : quotas) {
      if (out.size() < before + kMaxFindings) check(quota, commands, out);
    }
  }
  CheckPrefixQuotaSetup(all, quotas, commands, out);
}

}  // namespace cairn::kv::diagnosis
