#pragma once

#include <string>

#include "cmd/cairnctl/commands/history/undo_plan.h"
#include "cmd/cairnctl/commands/history/undo_writer.h"

// Lines for standard error about effects that the plan does not make obvious.
namespace cairn::ctl {

std::string WarningsAboutPlan(const UndoPlan& plan);

// Says where undoing the revisions of `written` would do more, or less, than undo the undo.
std::string WarningsAboutReversal(const UndoPlan& plan, const KeySelection& keys, const UndoPoints& points,
                                  const UndoWriter::Written& written);

}  // namespace cairn::ctl
