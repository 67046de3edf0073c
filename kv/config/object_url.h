#pragma once

#include <absl/status/statusor.h>

#include <string>
#include <string_view>

namespace cairn::kv {

struct ObjectUrl {
  std::string bucket;  // Empty for a directory.
  std::string path;    // The directory, or the prefix in the bucket, which is empty or ends with a slash.
};

// Errors do not repeat the text, which may have a password.
absl::StatusOr<ObjectUrl> ParseObjectUrl(std::string_view text);

// See ObjectStore.
bool IsObjectName(std::string_view name);

}  // namespace cairn::kv
