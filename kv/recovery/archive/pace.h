#pragma once

#include <absl/time/time.h>

#include <cstdint>

namespace cairn::kv::recovery::archive {

// How often the destination is used. The defaults are those for a directory. Uploads are considered once a
// second, so their intervals are half a second short.
struct Pace {
  std::int64_t upload_ms = 0;
  // An idle cluster only overwrites its manifest, to show that nothing has changed.
  std::int64_t idle_manifest_ms = 2500;
  std::uint64_t manifests_per_run = UINT64_MAX;
  absl::Duration check_interval = absl::Seconds(10);  // For lost objects, and of a follower's view.
  // Requests cost money, and the destination is no mount that could be absent.
  bool is_bucket = false;
};

// Two requests in four seconds. A versioned bucket may limit the versions of one name.
inline constexpr Pace kBucketPace{.upload_ms = 3500,
                                  .idle_manifest_ms = 59'500,
                                  .manifests_per_run = 1000,
                                  .check_interval = absl::Seconds(100),
                                  .is_bucket = true};

}  // namespace cairn::kv::recovery::archive
