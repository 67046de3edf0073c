#pragma once

#include <absl/status/statusor.h>

#include <string>

#include "raft/base/unique_fd.h"

namespace cairn::kv::api {

// Returns a non-blocking socket that listens at `path`, replacing a stale socket file but no other file.
// Unavailable if the path is in use. The caller removes the file. Any thread.
absl::StatusOr<UniqueFd> ListenOnUnixSocket(const std::string& path, int backlog);

}  // namespace cairn::kv::api
