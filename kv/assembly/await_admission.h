#pragma once

#include <absl/status/statusor.h>

#include "kv/assembly/phase.h"
#include "kv/config/settings.h"
#include "kv/node/ports.h"

namespace cairn::kv::assembly {

// The phase Joining. Ends without an admission once the member may start on its own files, or as a founder.
// Otherwise waits until a leader has added it, and then sets its files aside. Fails with IsStorageReplaced()
// if its directories change meanwhile. May block indefinitely; the process may be killed at any point.
absl::StatusOr<Outcome> AwaitAdmission(const Settings& settings, node::Ports& ports,
                                       const RejoinCause& cause);

}  // namespace cairn::kv::assembly
