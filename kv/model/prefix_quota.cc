#include "kv/model/prefix_quota.h"

#include <fmt/format.h>

#include <algorithm>

#include "kv/model/text.h"
#include "raft/base/assert.h"

namespace cairn::kv {

std::string PrefixText(std::string_view prefix) {
  std::string doubled;
  for (const char c : prefix) doubled.append(c == '\\' ? 2 : 1, c);
  return EscapeUnprintable(doubled);
}

absl::Status CheckQuota(std::string_view prefix, std::int64_t max_bytes, std::int64_t max_keys) {
  if (prefix.empty() || prefix.size() > kMaxQuotaPrefixBytes)
    return absl::InvalidArgumentError(
        fmt::format("etcdserver: a quota's prefix has 1 to {} bytes", kMaxQuotaPrefixBytes));
  if (max_bytes <= 0 || max_keys < 0)
    return absl::InvalidArgumentError(
        "etcdserver: a quota needs a size above 0, and no negative number of keys");
  return absl::OkStatus();
}

std::ptrdiff_t QuotaTable::CountUpTo(std::string_view key) const {
  return std::upper_bound(prefixes_.begin(), prefixes_.end(), key) - prefixes_.begin();
}

// Anything between a key and its prefix would overlap with that prefix.
PrefixQuota* QuotaTable::Covering(std::string_view key) const {
  const auto count = static_cast<std::size_t>(CountUpTo(key));
  return count > 0 && key.starts_with(prefixes_[count - 1]) ? quotas_[count - 1].get() : nullptr;
}

PrefixQuota* QuotaTable::Find(std::string_view prefix) const {
  PrefixQuota* const found = Covering(prefix);
  return found != nullptr && found->prefix == prefix ? found : nullptr;
}

PrefixQuota* QuotaTable::Overlapping(std::string_view prefix) const {
  const auto next = static_cast<std::size_t>(CountUpTo(prefix));
  return next < prefixes_.size() && prefixes_[next].starts_with(prefix) ? quotas_[next].get()
                                                                        : Covering(prefix);
}

PrefixQuota& QuotaTable::Add(std::string prefix) {
  CAIRN_ASSERT(Overlapping(prefix) == nullptr, "a prefix of {} bytes overlaps", prefix.size());
  const std::ptrdiff_t at = CountUpTo(prefix);
  prefixes_.insert(prefixes_.begin() + at, prefix);
  return **quotas_.insert(quotas_.begin() + at, std::make_shared<PrefixQuota>(std::move(prefix)));
}

void QuotaTable::Remove(std::string_view prefix) {
  CAIRN_ASSERT(Find(prefix) != nullptr, "a prefix of {} bytes has no quota", prefix.size());
  const std::ptrdiff_t at = CountUpTo(prefix) - 1;
  prefixes_.erase(prefixes_.begin() + at);
  quotas_.erase(quotas_.begin() + at);
}

}  // namespace cairn::kv
