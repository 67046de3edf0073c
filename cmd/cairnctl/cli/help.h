#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/flags.h"
#include "cmd/cairnctl/cli/invocation.h"

namespace cairn::ctl {

// The output of `cairnctl --help`.
std::string ProgramHelp(CliCommands commands);

// The help for a command group, such as "endpoint".
std::string GroupHelp(std::string_view group, CliCommands commands);

// The help for one command, with its examples and flags.
std::string CommandHelp(const CliCommand& command);

// Both return a line such as "Did you mean 'del'?", or nothing if no name is similar.
// REQUIRES: `invocation.unknown` is set.
std::string SuggestCommand(CliCommands commands, const Invocation& invocation);
std::string SuggestFlag(const FlagSet& flags, std::string_view typed);

}  // namespace cairn::ctl
