#pragma once

#include <cstdint>
#include <string_view>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/member/member_arguments.h"
#include "kv/client/cluster.h"

namespace cairn::ctl {

// A command that makes one Cluster RPC for the member named by its only argument.
template <typename Response>
class MemberIdCommand final : public Command {
 public:
  using Method = absl::StatusOr<Response> (kv::client::Cluster::*)(std::uint64_t member,
                                                                   const kv::client::CallOptions& options);

  // `usage` must outlive the command. `outcome` is part of the success message, such as "promoted in".
  MemberIdCommand(const Usage& usage, Method method, std::string_view outcome)
      : usage_(usage), method_(method), outcome_(outcome) {}

  const Usage& usage() const override { return usage_; }

  int Run(CommandContext& context, const FlagSet::Parsed& parsed) override {
    const absl::StatusOr<std::string> argument = MemberArgument(parsed.arguments);
    if (!argument.ok()) return context.Fail(argument.status());
    if (absl::Status status = context.Prepare(); !status.ok()) {
      return context.Fail(status);
    }
    const absl::StatusOr<std::uint64_t> member = ResolveMember(context, *argument);
    if (!member.ok()) return context.Fail(member.status());
    const absl::StatusOr<Response> response =
        (context.client().cluster().*method_)(*member, context.call_options());
    if (!response.ok()) return context.Fail(response.status());
    return context.Out(
        context.printer().MemberChange(MemberMessage(*member, outcome_, response->header()), *response));
  }

 private:
  const Usage& usage_;
  const Method method_;
  const std::string_view outcome_;
};

}  // namespace cairn::ctl
