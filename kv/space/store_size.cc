#include "kv/space/store_size.h"

#include <algorithm>

namespace cairn::kv {

std::uint64_t RoomBytes(const Reader::Sizes& sizes, const DiskMonitor& disk, std::uint64_t quota_bytes) {
  const auto left = [](std::uint64_t all, std::uint64_t used) { return all - std::min(all, used); };
  const std::uint64_t on_disk =
      left(disk.free_bytes() + sizes.allocated, sizes.in_use + disk.sufficient_bytes());
  return quota_bytes == 0 ? on_disk : std::min(on_disk, left(quota_bytes, sizes.in_use));
}

bool NeedsSpaceOfHistory(const SpaceInUse& space) {
  constexpr std::uint64_t kDefaultQuotaOfEtcd = std::uint64_t{2} << 30;
  return space.has_quota || space.any_disk_is_low || space.store_bytes > kDefaultQuotaOfEtcd ||
         (space.volume_bytes > 0 && space.store_bytes > space.volume_bytes / 4);
}

// Dead bytes must not raise the alarm, also before they are counted. After a start or a snapshot, any part of
// the store may be dead, so only its growth is added to the last known size. A compaction is taken to have
// freed a quarter.
std::uint64_t SizeForQuota::Measure(const Reader::Sizes& sizes) {
  if (!sizes.counting) {
    uncounted_from_ = UINT64_MAX;
    return counted_ = sizes.in_use;
  }
  uncounted_from_ = std::min(uncounted_from_, sizes.in_use);
  return std::min(sizes.in_use, counted_ + sizes.in_use - uncounted_from_) / 4 * 3;
}

}  // namespace cairn::kv
