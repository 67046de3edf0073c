#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cmd/cairnctl/cli/command.h"

namespace cairn::ctl {

// The output of `cairnctl --help`.
std::string ProgramHelp(CliCommands commands);

// The help for a command group, such as "endpoint".
std::string GroupHelp(std::string_view group, CliCommands commands);

// The help for one command, with its examples and flags.
std::string CommandHelp(const CliCommand& command);

}  // namespace cairn::ctl
