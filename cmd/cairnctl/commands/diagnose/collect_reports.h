#pragma once

#include <absl/status/statusor.h>

#include "cairn/diagnosis.pb.h"
#include "cmd/cairnctl/cli/command_context.h"
#include "kv/feature/diagnosis/checks/commands.h"

namespace cairn::ctl {

// Whether to wait for a Raft stream that a member is about to redial.
enum class AwaitStreams { kNo, kYes };

// Fetches diagnosis reports from --endpoints, then from the members still missing, and evaluates them. Takes
// at most 9 s. Fails if it learns nothing. REQUIRES: `context` has a client.
absl::StatusOr<v1::DiagnoseResponse> CollectReports(CommandContext& context,
                                                    const kv::diagnosis::ConnectionFlags& flags,
                                                    AwaitStreams await = AwaitStreams::kNo);

}  // namespace cairn::ctl
