#pragma once

#include <absl/status/status.h>

#include <string_view>

#include "cmd/cairnctl/cli/command.h"
#include "kv/client/auth.h"
#include "raft/base/status.h"

namespace cairn::ctl {

// Enables authentication. Like etcdctl, first grants the user root the role root if necessary.
inline absl::Status EnableAuthWithRootRole(kv::client::Auth& auth, const kv::client::CallOptions& options) {
  absl::Status status = auth.Enable(options).status();
  if (!MessageOf(status).ends_with("root user does not have root role")) return status;
  absl::Status added = auth.RoleAdd("root", options).status();
  if (!added.ok() && !MessageOf(added).ends_with("role name already exists")) return added;
  CAIRN_RETURN_IF_ERROR(auth.UserGrantRole("root", "root", options).status());
  return auth.Enable(options).status();
}

// Prints the response of an `auth`, `user` or `role` command. `simple` is its text in the simple format.
template <typename Response>
absl::Status PrintAuth(CommandContext& context, std::string_view simple, const Response& response) {
  return context.Write(context.printer().Auth(simple, response.header(), response));
}

}  // namespace cairn::ctl
