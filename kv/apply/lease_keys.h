#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "kv/store/writer.h"

// Deletes the keys of a revoked or expired lease. REQUIRES: Writer::CommitPendingAttachments() was called.
namespace cairn::kv {

// Deletes the lease's keys in order, in the current revision, which may be split into batches. Returns their
// size in bytes.
absl::StatusOr<std::size_t> DeleteAttached(Writer& writer, LeaseId id);

// Returns the lease's keys, or nullopt if they exceed `max_bytes`.
absl::StatusOr<std::optional<std::vector<std::string>>> ListAttached(const Writer& writer, LeaseId id,
                                                                     std::size_t max_bytes);

// Deletes one key without splitting the batch.
absl::Status DeleteAttachedKey(Writer& writer, LeaseId id, std::string_view key);

// Per-key overhead included in these sizes.
inline constexpr std::size_t kAttachedOverhead = 64;

}  // namespace cairn::kv
