#pragma once

#include <absl/status/status.h>

#include "cmd/cairnctl/cli/command_context.h"
#include "cmd/cairnctl/commands/history/undo_plan.h"

namespace cairn::ctl {

// Fails if a quota would stop the plan, which begins with its deletions. Root is exempt. Warns if the plan
// leaves a prefix full.
absl::Status CheckUndoFitsQuotas(CommandContext& context, const UndoPlan& plan);

}  // namespace cairn::ctl
