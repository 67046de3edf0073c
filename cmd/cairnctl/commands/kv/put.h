#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <optional>
#include <string>

#include "cmd/cairnctl/cli/command_context.h"

namespace cairn::ctl {

// What a key must be for a put to take effect.
struct PutCondition {
  std::optional<std::int64_t> revision = {};  // Of its last change; 0 for an absent key.
  std::optional<std::string> value = {};
};

// Returns FailedPrecondition, which describes the key's state, if the condition does not hold.
absl::StatusOr<pb::PutResponse> PutIf(CommandContext& context, const pb::PutRequest& put,
                                      const PutCondition& condition);

}  // namespace cairn::ctl
