#pragma once

#include <absl/status/statusor.h>

#include <array>
#include <optional>
#include <string>
#include <string_view>

#include "kv/recovery/objects/object_store.h"

namespace cairn::kv::recovery {

// The key of --archive-key-file. The functions return InvalidArgument for a bad key or file; any thread.
struct ObjectKey {
  std::array<unsigned char, 32> secret = {};
  std::string id;  // Eight bytes that tell keys apart and reveal nothing of them.
};

// Accepts 32 or more random bytes: raw, in hex or in base64. The same bytes give the same key in each form.
absl::StatusOr<ObjectKey> ParseObjectKey(std::string_view bytes);
absl::StatusOr<ObjectKey> ReadObjectKey(const std::string& path);

// Encrypts and authenticates the objects of `inner` (docs/formats/archive.md). Without a key it stores them
// as they are, and rejects encrypted ones. Either way it rejects invalid names. Thread-safe.
std::unique_ptr<ObjectStore> WithEncryption(std::unique_ptr<ObjectStore> inner, std::optional<ObjectKey> key);

}  // namespace cairn::kv::recovery
