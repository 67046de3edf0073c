#pragma once

#include <cstdint>
#include <string_view>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/member/member_arguments.h"
#include "kv/client/cluster.h"
#include "raft/base/status.h"

namespace cairn::ctl {

// Makes one Cluster RPC for the member that the only argument names. `outcome` is part of the success
// message, such as "promoted in".
template <typename Response>
absl::Status ChangeNamedMember(
    CommandContext& context, const Arguments& arguments,
    absl::StatusOr<Response> (kv::client::Cluster::*method)(std::uint64_t, const kv::client::CallOptions&),
    std::string_view outcome) {
  CAIRN_ASSIGN_OR_RETURN(const std::string argument, MemberArgument(arguments));
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(const std::uint64_t member, ResolveMember(context, argument));
  CAIRN_ASSIGN_OR_RETURN(const Response response,
                         (context.client().cluster().*method)(member, context.call_options()));
  return context.Write(
      context.printer().MemberChange(MemberMessage(member, outcome, response.header()), response));
}

}  // namespace cairn::ctl
