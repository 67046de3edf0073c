#pragma once

#include <cstdint>

#include "kv/space/disk_monitor.h"
#include "kv/store/reader.h"

// What the size of a member's store means for its disk, its quota and its history.
namespace cairn::kv {

// What the disk and the quota would leave free without any dead bytes. A quota of 0 is none.
[[nodiscard]] std::uint64_t RoomBytes(const Reader::Sizes& sizes, const DiskMonitor& disk,
                                      std::uint64_t quota_bytes);

struct SpaceInUse {
  std::uint64_t store_bytes = 0;   // Without dead records.
  std::uint64_t volume_bytes = 0;  // 0: unknown.
  bool has_quota = false;          // Of the store, or of a prefix.
  bool any_disk_is_low = false;    // Of any member.
};
// Whether the default retention applies. Until then all history is kept, as on etcd
// (docs/internals/space.md).
[[nodiscard]] bool NeedsSpaceOfHistory(const SpaceInUse& space);

// The size that counts against --quota-backend-bytes. Not thread-safe.
class SizeForQuota {
 public:
  std::uint64_t Measure(const Reader::Sizes& sizes);

 private:
  std::uint64_t counted_ = 0;
  std::uint64_t uncounted_from_ = UINT64_MAX;
};

}  // namespace cairn::kv
