#pragma once

#include <absl/status/statusor.h>
#include <fmt/format.h>

#include <cstdint>
#include <limits>

#include "kv/model/revision.h"

namespace cairn::kv::recovery {

// Applies a restore's revision bump. InvalidArgument unless half of the revision range stays free.
inline absl::StatusOr<Revision> RaiseRevision(Revision revision, std::int64_t by) {
  if (by < 0 || by > std::numeric_limits<std::int64_t>::max() / 2 - revision.value()) {
    return absl::InvalidArgumentError(
        fmt::format("revision {} cannot be raised by {}", revision.value(), by));
  }
  return Revision{revision.value() + by};
}

}  // namespace cairn::kv::recovery
