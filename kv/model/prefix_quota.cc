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

// How far a write may exceed the two limits of PrefixUsage::Admits().
struct QuotaReserve {
  std::int64_t live_bytes = 0;
  std::int64_t sum = 0;
};

// Falls from `amount` at size 0 to nothing at `end`, so that a flood leaves space for smaller writes.
std::int64_t ShrinkWithSize(std::int64_t amount, std::int64_t size, std::int64_t end) {
  return amount * std::clamp<std::int64_t>(end - size, 0, end) / end;
}

// Every write that barely grows the live data has a reserve. Updates get the most, since a tenant needs them
// to get out. Locks come next, so that no flood of other new keys, such as Kubernetes' Events, prevents an
// election.
QuotaReserve ReserveFor(const PrefixDemand& demand, bool is_lock, std::int64_t quota) {
  if (demand.live_bytes > kSmallGrowthBytes) return {};
  const std::int64_t sum = ShrinkWithSize(quota / 2, demand.bytes, kSmallWriteBytes);
  if (is_lock) return {.live_bytes = 2 * quota / 9, .sum = sum};
  if (demand.keys > 0)
    return {.live_bytes = ShrinkWithSize(quota / 5, demand.live_bytes, kSmallGrowthBytes), .sum = sum / 2};
  return demand.may_use_reserve ? QuotaReserve{.live_bytes = quota / 4, .sum = sum} : QuotaReserve{};
}

// Eight bytes from `offset` on, padded with zeros. Of two strings that agree before the offset, the smaller
// never has the larger word.
std::uint64_t SortWordAt(std::string_view text, std::size_t offset) {
  std::uint64_t word = 0;
  for (std::size_t at = offset; at < offset + sizeof(word); ++at)
    word = (word << 8) | (at < text.size() ? static_cast<unsigned char>(text[at]) : 0U);
  return word;
}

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
bool PrefixUsage::Admits(const PrefixDemand& demand) const {
  const bool is_lock = live_bytes && demand.keys > 0 && demand.may_use_reserve && demand.bytes <= kLockBytes;
  const std::int64_t reserved_keys = is_lock ? 1 + max_keys / 16 : 0;
  if (max_keys > 0 && demand.keys > 0 && keys + demand.keys - reserved_keys > max_keys) return false;
  if (bytes + demand.bytes <= max_bytes) return true;
  if (!live_bytes) return false;
  const std::int64_t quota = std::min(max_bytes, kLargestScaledQuota);
  const QuotaReserve reserve = ReserveFor(demand, is_lock, quota);
  if (demand.live_bytes > 0 && *live_bytes + demand.live_bytes > quota + reserve.live_bytes) return false;
  const std::int64_t added = demand.bytes + demand.live_bytes;
  return added <= 0 || bytes + *live_bytes + added <= 5 * quota / 2 + reserve.sum;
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

// Each put searches the quotas on each member, and that time goes to cache misses and mispredicted branches.
// So the search runs on the small array of words, without a branch, and compares strings only for a tie.
std::ptrdiff_t PrefixQuotaTable::CountUpTo(std::string_view key) const {
  if (!key.starts_with(common_)) return key < common_ ? 0 : std::ssize(prefixes_);
  const std::uint64_t word = SortWordAt(key, common_.size());
  auto end = words_.begin();
  for (std::ptrdiff_t rest = std::ssize(words_); rest > 0; rest /= 2)
    end += (rest - rest / 2) & -static_cast<std::ptrdiff_t>(end[rest / 2] <= word);
  const std::ptrdiff_t count = end - words_.begin();
  if (count == 0 || end[-1] != word) return count;
  const std::ptrdiff_t below = std::lower_bound(words_.begin(), end, word) - words_.begin();
  return std::upper_bound(prefixes_.begin() + below, prefixes_.begin() + count, key) - prefixes_.begin();
}

// Computes the words from index `first` on, or all of them if the common start has changed.
void PrefixQuotaTable::UpdateWords(std::ptrdiff_t first) {
  std::string common;
  if (!empty())
    common.assign(prefixes_.front().begin(), std::ranges::mismatch(prefixes_.front(), prefixes_.back()).in1);
  words_.resize(common == common_ ? static_cast<std::size_t>(first) : 0);
  common_ = std::move(common);
  while (words_.size() < prefixes_.size())
    words_.push_back(SortWordAt(prefixes_[words_.size()], common_.size()));
}

// Anything between a key and its prefix would overlap with that prefix.
PrefixQuota* PrefixQuotaTable::Covering(std::string_view key) const {
  const auto count = static_cast<std::size_t>(CountUpTo(key));
  if (count == 0) return nullptr;
  PrefixQuota* const quota = quotas_[count - 1].get();
  // The cache misses on the quota overlap with the one on its prefix.
  __builtin_prefetch(&quota->prefix);
  __builtin_prefetch(&quota->version);
  return key.starts_with(prefixes_[count - 1]) ? quota : nullptr;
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

Revision PrefixQuotaTable::HiddenThrough(const KeyRange& range) const {
  const PrefixQuota* const first = Covering(range.begin);
  Revision hidden = first != nullptr ? first->hidden_through.load() : Revision{0};
  for (const auto& quota : all().subspan(static_cast<std::size_t>(CountUpTo(range.begin)))) {
    if (!range.Contains(quota->prefix)) break;
    hidden = std::max(hidden, quota->hidden_through.load());
  }
  return hidden;
}

PrefixQuota& PrefixQuotaTable::Add(std::string prefix) {
  CAIRN_ASSERT(Overlapping(prefix) == nullptr, "a prefix of {} bytes overlaps", prefix.size());
  const std::ptrdiff_t at = CountUpTo(prefix);
  prefixes_.insert(prefixes_.begin() + at, prefix);
  PrefixQuota& quota =
      **quotas_.insert(quotas_.begin() + at, std::make_shared<PrefixQuota>(std::move(prefix)));
  UpdateWords(at);
  return quota;
}

void PrefixQuotaTable::Remove(std::string_view prefix) {
  CAIRN_ASSERT(Find(prefix) != nullptr, "a prefix of {} bytes has no quota", prefix.size());
  const std::ptrdiff_t at = CountUpTo(prefix) - 1;
  prefixes_.erase(prefixes_.begin() + at);
  quotas_.erase(quotas_.begin() + at);
  UpdateWords(at);
}

}  // namespace cairn::kv
