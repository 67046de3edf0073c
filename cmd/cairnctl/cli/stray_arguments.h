#pragma once

#include <absl/status/status.h>
#include <fmt/format.h>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/output/go_text.h"

namespace cairn::ctl {

// For a command without arguments. etcdctl drops them, so that `defrag HOST` succeeds on another member.
// Under that name they are still dropped, and so is the empty word of an unset variable.
inline absl::Status RejectStrayArguments(const CommandContext& context, const Arguments& arguments) {
  if (context.options().has_etcd_name()) return absl::OkStatus();
  for (const std::string& argument : arguments) {
    if (argument.empty()) continue;
    return BadArguments(fmt::format(
        "unexpected argument {}: this command takes only flags, such as --endpoints", Quoted(argument)));
  }
  return absl::OkStatus();
}

}  // namespace cairn::ctl
