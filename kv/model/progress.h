#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <functional>
#include <string_view>

namespace cairn::kv {

// Progress callback of an import or export; `total` may be an estimate. An error cancels the operation.
using Progress = std::function<absl::Status(std::string_view step, std::uint64_t done, std::uint64_t total)>;

inline absl::Status IgnoreProgress(std::string_view /*step*/, std::uint64_t /*done*/,
                                   std::uint64_t /*total*/) {
  return absl::OkStatus();
}

}  // namespace cairn::kv
