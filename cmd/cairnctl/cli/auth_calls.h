#pragma once

#include <absl/status/status.h>

#include <string_view>

#include "cmd/cairnctl/cli/command.h"
#include "kv/client/auth.h"
#include "kv/client/server_error.h"
#include "raft/base/status.h"

namespace cairn::ctl {

// Enables authentication. Like etcdctl, first grants the user root the role root if necessary.
inline absl::Status EnableAuthWithRootRole(kv::client::Auth& auth, const kv::client::CallOptions& options) {
  absl::Status status = auth.Enable(options).status();
  if (!IsError(status, kv::client::ServerError::kRootLacksRole)) return status;
  absl::Status added = auth.RoleAdd("root", options).status();
  if (!added.ok() && !IsError(added, kv::client::ServerError::kRoleExists)) return added;
  CAIRN_RETURN_IF_ERROR(auth.UserGrantRole("root", "root", options).status());
  return auth.Enable(options).status();
}

// Prints the response of an `auth`, `user` or `role` command. `simple` is its text in the simple format.
template <typename Response>
absl::Status PrintAuth(CommandContext& context, std::string_view simple, const Response& response) {
  return context.Write(context.printer().Auth(simple, response.header(), response));
}

}  // namespace cairn::ctl
