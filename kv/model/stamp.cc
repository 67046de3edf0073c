#include "kv/model/stamp.h"

#include <absl/time/time.h>

#include <chrono>

namespace cairn::kv {

WallTime WallTimeNow() {
  const auto since_epoch = std::chrono::system_clock::now().time_since_epoch();
  return WallTime{std::chrono::duration_cast<std::chrono::milliseconds>(since_epoch).count()};
}

std::string FormatWallTime(WallTime time) {
  if (time == kUnknownTime) return "unknown";
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMillis(time.value()), absl::UTCTimeZone());
}

}  // namespace cairn::kv
