#pragma once

#include <absl/status/statusor.h>

#include "cairn/diagnosis.pb.h"
#include "cmd/cairnctl/cli/session.h"
#include "kv/telemetry/diagnosis/commands.h"

namespace cairn::ctl {

// Asks the session's endpoints for reports, then the client URLs of members that are still missing, and
// evaluates them. Takes at most 9 s. An error if nothing could be learned. REQUIRES: the session has a
// client.
absl::StatusOr<v1::DiagnoseResponse> CollectReports(Session& session,
                                                    const kv::diagnosis::ConnectionFlags& flags);

}  // namespace cairn::ctl
