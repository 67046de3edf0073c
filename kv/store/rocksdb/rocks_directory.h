#pragma once

#include <absl/status/statusor.h>
#include <rocksdb/env.h>

#include <string>

// Finds the damage that RocksDB would accept on opening: it replaces a store without CURRENT by an empty one,
// and removes the tables that a truncated MANIFEST does not name.
namespace cairn::kv {

// Records that the store has durable tables. Returns false on failure, which only weakens IsInitialized().
bool MarkInitialized(rocksdb::Env& env, const std::string& directory);

// Whether the store must have tables. False for a new one, and after a crash during its creation.
absl::StatusOr<bool> IsInitialized(rocksdb::Env& env, const std::string& directory);

// DataLoss if CURRENT or the MANIFEST is missing, or if records were zeroed in the middle of the MANIFEST.
absl::Status CheckManifest(rocksdb::Env& env, const std::string& directory);

}  // namespace cairn::kv
