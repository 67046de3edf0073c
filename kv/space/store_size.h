#pragma once

#include <cstdint>

#include "kv/space/auto_compaction.h"
#include "kv/space/disk_monitor.h"
#include "kv/store/reader.h"

// What the size of a member's store means for its disk, its quota and its history.
namespace cairn::kv {

// What the disk and the quota would leave free without any dead bytes. A quota of 0 is none.
[[nodiscard]] std::uint64_t RoomBytes(const Reader::Sizes& sizes, const DiskMonitor& disk,
                                      std::uint64_t quota_bytes);

struct SpaceInUse {
  std::uint64_t store_bytes = 0;  // Without dead records.
  // What the volume would leave free without any dead records. Other programs may use the rest of it.
  std::uint64_t free_bytes = UINT64_MAX;
  std::uint64_t low_bytes = 0;         // Puts need this much free space.
  bool has_quota = false;              // Of the store, or of a prefix.
  bool any_disk_is_low = false;        // Of any member.
  bool followers_reject_puts = false;  // A majority of the disks is low, but not this one.
};
// How much history the default retention keeps. Until the space is needed it keeps all, as etcd does
// (docs/internals/space.md).
[[nodiscard]] HistoryNeed NeedOfHistorySpace(const SpaceInUse& space);

// The size that counts against --quota-backend-bytes. Not thread-safe.
class SizeForQuota {
 public:
  std::uint64_t Measure(const Reader::Sizes& sizes);

 private:
  std::uint64_t counted_ = 0;
  std::uint64_t uncounted_from_ = UINT64_MAX;
};

}  // namespace cairn::kv
