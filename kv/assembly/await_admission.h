#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <optional>

#include "kv/datadir/identity.h"
#include "kv/node/resources/resources.h"

namespace cairn::kv::assembly {

// Whether a self-managed member that stopped with `status` can continue under a new ID.
[[nodiscard]] bool CanRejoinAfter(const absl::Status& status, const Settings& settings);

// Why a member's files cannot be used; OK if that is not known.
struct RejoinCause {
  absl::Status status = {};
  bool was_running = false;  // If the member ran, the cause may be a peer's report.
};

// Call before each start of a self-managed member. Returns nullopt once it may start on its own files, or as
// a founder, after any restore. Otherwise waits until a leader has added it, and then sets its files aside.
// Fails with IsStorageReplaced() if its directories change meanwhile. May block indefinitely; the process may
// be killed at any point.
absl::StatusOr<std::optional<AdmittedMember>> AwaitAdmission(const Settings& settings,
                                                             const node::Resources& resources,
                                                             const RejoinCause& cause);

}  // namespace cairn::kv::assembly
