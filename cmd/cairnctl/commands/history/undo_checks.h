// Checks of an undo: whether it fits the quotas, and warnings for standard error about effects that the plan
// does not make obvious.

#pragma once

#include <absl/status/status.h>

#include <string>

#include "cmd/cairnctl/cli/command_context.h"
#include "cmd/cairnctl/commands/history/undo_plan.h"
#include "cmd/cairnctl/commands/history/undo_writer.h"

namespace cairn::ctl {

std::string WarningsAboutPlan(const UndoPlan& plan);

// Says where undoing the revisions of `written` would do more, or less, than undo the undo.
std::string WarningsAboutReversal(const UndoPlan& plan, const KeySelection& keys, const UndoPoints& points,
                                  const UndoWriter::Written& written);

// Fails if a quota would stop the plan, which begins with its deletions. Root is exempt. Warns if the plan
// leaves a prefix full.
absl::Status CheckUndoFitsQuotas(CommandContext& context, const UndoPlan& plan);

}  // namespace cairn::ctl
