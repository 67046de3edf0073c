#pragma once

#include <absl/status/statusor.h>

#include <string>

#include "raft/base/unique_fd.h"

namespace cairn::kv::api {

// A non-blocking socket that listens at `path`. It replaces a socket file on which nobody listens, and
// nothing else. Unavailable if the path is taken.
absl::StatusOr<UniqueFd> ListenOnUnixSocket(const std::string& path, int backlog);

}  // namespace cairn::kv::api
