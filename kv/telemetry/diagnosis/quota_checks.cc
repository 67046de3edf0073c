#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string_view>

#include "kv/model/prefix_quota.h"
#include "kv/telemetry/diagnosis/checks.h"

namespace cairn::kv::diagnosis {

Quotas ClusterQuotas(const Reports& all) {
  const auto newest = std::ranges::max_element(all, {}, [](const MemberReport& each) {
    return each.has_details() ? each.status().raftappliedindex() : 0;
  });
  if (newest == all.end()) return {};
  Quotas quotas = newest->details().quotas();
  std::map<std::string_view, cairn::v1::QuotaUsage*> by_prefix;
  for (cairn::v1::QuotaUsage& quota : quotas) by_prefix[quota.prefix()] = &quota;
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

void CheckQuotas(const Quotas& quotas, const Commands& commands, Findings& out) {
  constexpr int kMaxFindings = 20;
  const auto is_near = [](std::int64_t used, std::int64_t limit) {
    return limit > 0 && used >= limit - limit / 5;
  };
  for (int findings = 0; const cairn::v1::QuotaUsage& quota : quotas) {
    if (!is_near(quota.bytes(), quota.limit_bytes()) && !is_near(quota.keys(), quota.limit_keys())) continue;
    if (++findings > kMaxFindings) return;
    out.push_back(
        {.check = "prefix-quota",
         .cause = fmt::format("The prefix {} has used 80 % of its quota or more", PrefixText(quota.prefix())),
         .evidence = fmt::format(
             "It has {} of {} bytes and {}{} keys. {} of its {} requests failed for lack of space.",
             quota.bytes(), quota.limit_bytes(), quota.keys(),
             quota.limit_keys() > 0 ? fmt::format(" of {}", quota.limit_keys()) : "", quota.rejections(),
             quota.requests()),
         .advice = "Raise the quota, or delete keys. Deleted and overwritten values count until a "
                   "compaction, which `cairnctl compaction` starts at once.",
         .command = commands.Ctl("quota list")});
  }
}

}  // namespace cairn::kv::diagnosis
