#include "kv/space/store_size.h"

#include <algorithm>

namespace cairn::kv {

std::uint64_t RoomBytes(const Reader::Sizes& sizes, const DiskMonitor& disk, std::uint64_t quota_bytes) {
  const auto left = [](std::uint64_t all, std::uint64_t used) { return all - std::min(all, used); };
  const std::uint64_t on_disk =
      left(disk.free_bytes() + sizes.allocated, sizes.in_use + disk.sufficient_bytes());
  return quota_bytes == 0 ? on_disk : std::min(on_disk, left(quota_bytes, sizes.in_use));
}

// Say that puts need 300 MB of free space, and the store has 100 MB. Below 600 MB free, the store has a
// quarter of what it can have, and keeps an hour. Below 400 MB puts are about to be rejected, and history
// goes at once. Below 200 MB not even an empty store would let them continue, so the hour stays for `undo`.
HistoryNeed NeedOfHistorySpace(const SpaceInUse& space) {
  constexpr std::uint64_t kDefaultQuotaOfEtcd = std::uint64_t{2} << 30;
  const std::uint64_t spare = space.free_bytes - std::min(space.free_bytes, space.low_bytes);
  const bool is_short = spare < std::min(space.low_bytes / 2, space.store_bytes);
  // A low disk recovers a quarter above its threshold, so a smaller store frees too little on any follower.
  const bool may_help_followers = space.followers_reject_puts && space.store_bytes > space.low_bytes / 4;
  if (may_help_followers || (is_short && space.free_bytes + space.store_bytes > space.low_bytes))
    return HistoryNeed::kUrgent;
  const bool is_needed = space.has_quota || space.any_disk_is_low ||
                         space.store_bytes > kDefaultQuotaOfEtcd || space.store_bytes > spare / 3;
  return is_needed ? HistoryNeed::kRetention : HistoryNeed::kKeepAll;
}

// Dead bytes must not raise the NOSPACE alarm, but `in_use` includes them until the store has counted them.
// Meanwhile the size is an estimate: the last counted size plus the growth since the counting began, less a
// quarter that the compaction is taken to have freed. A store that had 800 MB and grows by 40 MB counts as
// 630 MB.
//
// Only the growth is added, because after a start or a Raft snapshot any part of `in_use` may be dead.
std::uint64_t SizeForQuota::Measure(const Reader::Sizes& sizes) {
  if (!sizes.counting) {
    uncounted_from_ = UINT64_MAX;
    return counted_ = sizes.in_use;
  }
  uncounted_from_ = std::min(uncounted_from_, sizes.in_use);
  return std::min(sizes.in_use, counted_ + sizes.in_use - uncounted_from_) / 4 * 3;
}

}  // namespace cairn::kv
