#include "kv/model/prefix_quota.h"

#include <fmt/format.h>

#include <algorithm>

#include "kv/model/text.h"
#include "raft/base/assert.h"

namespace cairn::kv {
namespace {

constexpr std::int64_t kLockBytes = 400;  // Less than any of Kubernetes' Events.
constexpr std::int64_t kSmallGrowthBytes = 1 << 10;
constexpr std::int64_t kSmallWriteBytes = 32 << 10;
constexpr std::int64_t kLargestScaledQuota = std::int64_t{1}
                                             << 47;  // Keeps the products below from overflowing.

}  // namespace

void PrefixDemand::AddPut(std::int64_t version_bytes, std::int64_t replaced_bytes, bool has_lease) {
  bytes += version_bytes;
  live_bytes += version_bytes - replaced_bytes;
  if (replaced_bytes > 0) return;
  ++keys;
  may_use_reserve &= has_lease;
}

void PrefixDemand::AddDeletion(std::string_view key, std::int64_t replaced_bytes) {
  bytes += VersionBytes(key, {});
  live_bytes -= replaced_bytes;
  --keys;
}

// A write that fits in the quota together with the history is always admitted. Below cluster version 6, no
// other is.
//
// From then on, live data may fill the quota, and the history plus twice the live data may fill 2.5 quotas.
// Live data counts twice because its deletion, which is never rejected, writes up to as much again. So no
// deletion raises that sum, and deleting values lowers it at once.
//
// A write that barely grows the live data also gets a reserve: an eighth of a quota for live data, and half a
// quota for the sum. The larger the write, the less of the second it may use, so that a flood leaves space
// for smaller writes. A new key needs a lease for that, and gets half of each, because Kubernetes' Events
// have leases and must leave space for updates. One that is as small as a lock gets nearly all, and a reserve
// of keys.
bool PrefixUsage::Admits(const PrefixDemand& demand) const {
  const bool is_lock = live_bytes && demand.keys > 0 && demand.may_use_reserve && demand.bytes <= kLockBytes;
  const std::int64_t reserved_keys = is_lock ? 1 + max_keys / 16 : 0;
  if (max_keys > 0 && demand.keys > 0 && keys + demand.keys - reserved_keys > max_keys) return false;
  if (bytes + demand.bytes <= max_bytes) return true;
  if (!live_bytes) return false;
  const std::int64_t quota = std::min(max_bytes, kLargestScaledQuota);
  std::int64_t reserve = 0;
  if (demand.live_bytes <= kSmallGrowthBytes && demand.may_use_reserve)
    reserve = demand.keys > 0 && !is_lock ? quota / 4 : quota / 2;
  if (demand.live_bytes > 0 && *live_bytes + demand.live_bytes > quota + reserve / (is_lock ? 5 : 4))
    return false;
  const std::int64_t usable =
      reserve * std::max<std::int64_t>(kSmallWriteBytes - demand.bytes, 0) / kSmallWriteBytes;
  const std::int64_t added = demand.bytes + demand.live_bytes;
  return added <= 0 || bytes + *live_bytes + added <= 5 * quota / 2 + usable;
}

double PrefixUsage::UsedRatio() const {
  const auto ratio = [](std::int64_t used, std::int64_t limit) {
    return limit > 0 ? static_cast<double>(used) / static_cast<double>(limit) : 0;
  };
  return std::max({ratio(keys, max_keys), ratio(live_bytes.value_or(bytes), max_bytes),
                   (ratio(bytes, max_bytes) + ratio(live_bytes.value_or(0), max_bytes)) / 2.5});
}

PrefixUsage PrefixQuota::usage() const {
  return {.max_bytes = max_bytes,
          .max_keys = max_keys,
          .bytes = bytes,
          .keys = keys,
          .live_bytes = live == Live::kCounted ? std::optional(live_bytes.load()) : std::nullopt};
}

std::string PrefixText(std::string_view prefix) {
  std::string doubled;
  for (const char c : prefix) doubled.append(c == '\\' ? 2 : 1, c);
  return EscapeUnprintable(doubled);
}

absl::Status CheckPrefixQuota(std::string_view prefix, std::int64_t max_bytes, std::int64_t max_keys) {
  if (prefix.empty() || prefix.size() > kMaxQuotaPrefixBytes)
    return absl::InvalidArgumentError(
        fmt::format("etcdserver: a quota's prefix has 1 to {} bytes", kMaxQuotaPrefixBytes));
  if (max_bytes <= 0 || max_keys < 0)
    return absl::InvalidArgumentError(
        "etcdserver: a quota needs a size above 0, and no negative number of keys");
  return absl::OkStatus();
}

std::ptrdiff_t PrefixQuotaTable::CountUpTo(std::string_view key) const {
  return std::upper_bound(prefixes_.begin(), prefixes_.end(), key) - prefixes_.begin();
}

// Anything between a key and its prefix would overlap with that prefix.
PrefixQuota* PrefixQuotaTable::Covering(std::string_view key) const {
  const auto count = static_cast<std::size_t>(CountUpTo(key));
  return count > 0 && key.starts_with(prefixes_[count - 1]) ? quotas_[count - 1].get() : nullptr;
}

PrefixQuota* PrefixQuotaTable::Find(std::string_view prefix) const {
  PrefixQuota* const found = Covering(prefix);
  return found != nullptr && found->prefix == prefix ? found : nullptr;
}

PrefixQuota* PrefixQuotaTable::Overlapping(std::string_view prefix) const {
  const auto next = static_cast<std::size_t>(CountUpTo(prefix));
  return next < prefixes_.size() && prefixes_[next].starts_with(prefix) ? quotas_[next].get()
                                                                        : Covering(prefix);
}

PrefixQuota& PrefixQuotaTable::Add(std::string prefix) {
  CAIRN_ASSERT(Overlapping(prefix) == nullptr, "a prefix of {} bytes overlaps", prefix.size());
  const std::ptrdiff_t at = CountUpTo(prefix);
  prefixes_.insert(prefixes_.begin() + at, prefix);
  return **quotas_.insert(quotas_.begin() + at, std::make_shared<PrefixQuota>(std::move(prefix)));
}

void PrefixQuotaTable::Remove(std::string_view prefix) {
  CAIRN_ASSERT(Find(prefix) != nullptr, "a prefix of {} bytes has no quota", prefix.size());
  const std::ptrdiff_t at = CountUpTo(prefix) - 1;
  prefixes_.erase(prefixes_.begin() + at);
  quotas_.erase(quotas_.begin() + at);
}

}  // namespace cairn::kv
