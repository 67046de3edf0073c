#pragma once

#include <string>
#include <string_view>

#include "cmd/cairnctl/cli/flags.h"
#include "cmd/cairnctl/cli/invocation.h"

namespace cairn::ctl {

// Both return a line such as "Did you mean 'del'?", or nothing if no name is similar.
// REQUIRES: `invocation.unknown` is set.
std::string SuggestCommand(CliCommands commands, const Invocation& invocation);
std::string SuggestFlag(const FlagSet& flags, std::string_view typed);

}  // namespace cairn::ctl
