#pragma once

#include <absl/status/statusor.h>

#include <array>
#include <optional>
#include <string>
#include <string_view>

#include "kv/feature/recovery/objects/object_store.h"

namespace cairn::kv::recovery {

// The key of --archive-key-file. The functions return InvalidArgument for a bad key or file; any thread.
struct ObjectKey {
  std::array<unsigned char, 32> secret = {};
  std::string id;  // Eight bytes that tell keys apart and reveal nothing of them.
};

// Accepts 32 or more random bytes: raw, in hex or in base64. The same bytes give the same key in each form.
absl::StatusOr<ObjectKey> ParseObjectKey(std::string_view bytes);
absl::StatusOr<ObjectKey> ReadObjectKey(const std::string& path);
absl::StatusOr<std::optional<ObjectKey>> ReadOptionalKey(const std::string& path);  // None for an empty path.

// The format of one object (docs/formats/archive.md). It is authenticated with `name`, which a reader must
// know.
absl::StatusOr<std::unique_ptr<ObjectWriter>> Encrypting(std::unique_ptr<ObjectWriter> inner,
                                                         const std::string& name,
                                                         const std::optional<ObjectKey>& key);
// `label` names the object in messages.
absl::StatusOr<std::unique_ptr<ObjectReader>> Decrypting(std::unique_ptr<ObjectReader> inner,
                                                         const std::string& name, const std::string& label,
                                                         const std::optional<ObjectKey>& key);
[[nodiscard]] bool IsEncrypted(std::string_view first_bytes);

// Encrypts and authenticates the objects of `inner`. Without a key it stores them as they are, and
// rejects encrypted ones. Either way it rejects invalid names. Thread-safe.
std::unique_ptr<ObjectStore> WithEncryption(std::unique_ptr<ObjectStore> inner, std::optional<ObjectKey> key);

}  // namespace cairn::kv::recovery
