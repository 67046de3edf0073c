#pragma once

#include <absl/status/statusor.h>
#include <rocksdb/env.h>

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace cairn::kv {

// Finds the damage that RocksDB would accept on opening: it replaces a store without CURRENT by an empty one,
// and removes the tables that a truncated MANIFEST does not name.

// Records that the store has durable tables. Returns false on failure, which only weakens IsInitialized().
bool MarkInitialized(rocksdb::Env& env, const std::string& directory);

// Whether the store must have tables. False for a new one, and after a crash during its creation.
absl::StatusOr<bool> IsInitialized(rocksdb::Env& env, const std::string& directory);

// DataLoss if CURRENT or the MANIFEST is missing, or if records were zeroed in the middle of the MANIFEST.
absl::Status CheckManifest(rocksdb::Env& env, const std::string& directory);

// The framing of RocksDB's MANIFEST: blocks of records, each with a checksum (4 bytes), a length (2) and a
// type (1). A block ends with padding where no header fits.

inline constexpr std::size_t kManifestBlockBytes = 32 << 10;
inline constexpr std::size_t kManifestHeaderBytes = 7;

// The offset of the record after the one at `offset`. REQUIRES: a whole header is there.
inline std::size_t NextManifestRecord(std::string_view manifest, std::size_t offset) {
  const auto byte = [&](std::size_t i) {
    return std::size_t{static_cast<unsigned char>(manifest[offset + i])};
  };
  const std::size_t end = offset + kManifestHeaderBytes + byte(4) + (byte(5) << 8);
  const std::size_t left = kManifestBlockBytes - end % kManifestBlockBytes;
  return left < kManifestHeaderBytes ? end + left : end;
}

// The offset of a zeroed record that has data in a later block. RocksDB would silently skip to that block and
// apply its changes without those in between. Zeros in the last block only end the file, as after a power
// loss.
inline std::optional<std::size_t> FindManifestHole(std::string_view manifest) {
  for (std::size_t at = 0; at + kManifestHeaderBytes <= manifest.size();
       at = NextManifestRecord(manifest, at)) {
    if (manifest.substr(at + 4, 3) != std::string_view("\0\0\0", 3)) continue;
    const std::size_t next_block = (at / kManifestBlockBytes + 1) * kManifestBlockBytes;
    if (manifest.find_first_not_of('\0', next_block) == std::string_view::npos) break;
    return at;
  }
  return std::nullopt;
}

}  // namespace cairn::kv
