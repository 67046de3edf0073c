#pragma once

#include <string>

#include "cmd/cairnctl/cli/command_context.h"
#include "cmd/cairnctl/cli/line_reader.h"
#include "cmd/cairnctl/commands/kv/requests.h"

namespace cairn::ctl {

// Implements `put --from-file`: puts each line's tab-separated key and value, in order. "-" is standard
// input. Text is fully validated before the first write.
absl::Status PutFile(CommandContext& context, const std::string& path, const PutFlags& flags,
                     InputLineReader::Mode mode);

}  // namespace cairn::ctl
