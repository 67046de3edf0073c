#include "cmd/cairnctl/commands/usage/quota_forecast.h"

#include <fmt/format.h>

#include <algorithm>

#include "cmd/cairnctl/commands/usage/usage_calls.h"
#include "kv/feature/diagnosis/checks/reports.h"

namespace cairn::ctl {
namespace {

void AddForecastWrite(const KeyDifference& write, QuotaForecast::Prefix& result) {
  const std::string& key = write.before.key();
  const std::int64_t replaced = IsLive(write.before) ? kv::VersionBytes(key, write.before.value()) : 0;
  // The writes go in large transactions, so they cannot count on the reserve for small ones.
  kv::PrefixDemand demand{.may_use_reserve = false};
  if (IsLive(write.after)) {
    demand.AddPut(kv::VersionBytes(key, write.after.value()), replaced, write.after.lease() != 0);
    result.rejects |= !result.usage.Admits(demand);
  } else {
    demand.AddDeletion(key, replaced);
  }
  result.usage.bytes += demand.bytes;
  result.usage.keys += demand.keys;
  if (result.usage.live_bytes) *result.usage.live_bytes += demand.live_bytes;
  result.rejects |=
      demand.keys > 0 && result.usage.UsedRatio() > 1;  // Admits() has a reserve for any new key.
}

}  // namespace

QuotaForecast::QuotaForecast(CommandContext& context)
    : list_(ListQuotas(context).value_or(v1::ListQuotasResponse())) {}

void QuotaForecast::Add(const KeyDifference& write) {
  const auto& quotas = list_.quotas();  // In key order.
  auto quota = std::ranges::upper_bound(quotas, write.before.key(), {}, &v1::QuotaUsage::prefix);
  if (quota == quotas.begin()) return;
  if (--quota; !write.before.key().starts_with(quota->prefix())) return;
  AddForecastWrite(
      write,
      changed_.try_emplace(quota->prefix(), Prefix{.usage = kv::diagnosis::UsageOf(*quota)}).first->second);
}

std::map<std::string, QuotaForecast::Prefix> QuotaForecast::Exceeded() const {
  std::map<std::string, Prefix> exceeded = changed_;
  std::erase_if(exceeded,
                [](const auto& each) { return !each.second.rejects && each.second.usage.UsedRatio() <= 1; });
  return exceeded;
}

std::string ExcessText(const std::string& prefix, const kv::PrefixUsage& usage) {
  return fmt::format("takes {} above its quota, to {} bytes with history and {} keys", kv::PrefixText(prefix),
                     usage.bytes, usage.keys);
}

}  // namespace cairn::ctl
