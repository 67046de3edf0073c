#pragma once

#include <absl/status/status.h>

#include <string_view>

#include "cmd/cairnctl/cli/command_context.h"
#include "cmd/cairnctl/cli/flags.h"

namespace cairn::ctl {

// Sets the connection flags that neither the command line nor a variable has set: from --context, or else
// from the current context, or else from the running cluster of `cluster up`. A --context on the command line
// also replaces what variables have set. Fails if another context and a variable name different clusters.
// REQUIRES: `flags` is parsed and bound to `options`. `command` is the path of the command that runs.
absl::Status SelectCluster(CommandContext& context, std::string_view command, const GlobalOptions& options,
                           FlagSet& flags);

}  // namespace cairn::ctl
