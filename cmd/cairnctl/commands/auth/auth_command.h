#pragma once

#include <string_view>

#include "cmd/cairnctl/cli/command.h"
#include "raft/base/status.h"

namespace cairn::ctl {

// Prints the response of an `auth`, `user` or `role` command. `simple` is its text in the simple format.
template <typename Response>
absl::Status PrintAuth(CommandContext& context, std::string_view simple, const Response& response) {
  return context.Write(context.printer().Auth(simple, response.header(), response));
}

}  // namespace cairn::ctl
