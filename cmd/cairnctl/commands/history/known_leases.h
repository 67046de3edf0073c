#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/status/statusor.h>

#include <cstdint>

#include "cmd/cairnctl/cli/command_context.h"

namespace cairn::ctl {

// Finds out whether leases exist, and remembers it.
class KnownLeases {
 public:
  explicit KnownLeases(CommandContext& context) : context_(context) {}

  absl::StatusOr<bool> Exists(std::int64_t lease);

 private:
  CommandContext& context_;
  absl::flat_hash_map<std::int64_t, bool> exists_;
  bool listed_ = false;  // `exists_` has all leases of the cluster.
};

}  // namespace cairn::ctl
