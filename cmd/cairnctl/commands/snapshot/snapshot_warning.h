#pragma once

#include <string>

#include "cmd/cairnctl/cli/command.h"

namespace cairn::ctl {

// Prints what the backup at `path` may lack, if its header says so. Returns whether it did.
bool MaybePrintSnapshotWarning(CommandContext& context, const std::string& path);

// Names the prefix quotas that a restore of `path` leaves out, if there are any.
void WarnOfDroppedQuotas(CommandContext& context, const std::string& path);

}  // namespace cairn::ctl
