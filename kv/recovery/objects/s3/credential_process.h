#pragma once

#include <absl/status/statusor.h>

#include <string>

#include "kv/recovery/objects/s3/http_client.h"

namespace cairn::kv::recovery::s3 {

// Returns what the shell command prints, bounded in time and size. Cancelling `http` ends it. Blocks; any
// thread.
absl::StatusOr<std::string> RunCredentialProcess(HttpClient& http, const std::string& command);

}  // namespace cairn::kv::recovery::s3
