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
  using Ask = absl::StatusOr<Response> (kv::client::Cluster::*)(std::uint64_t member,
                                                                const kv::client::CallOptions& options);

  // `usage` must outlive the command. `outcome` is part of the success message, such as "promoted in".
  MemberIdCommand(const Usage& usage, Ask ask, std::string_view outcome)
      : usage_(usage), ask_(ask), outcome_(outcome) {}

  const Usage& usage() const override { return usage_; }
  void AddFlags(FlagSet&) override {}

  int Run(Session& session, const FlagSet::Parsed& parsed) override {
    const absl::StatusOr<std::string> argument = MemberArgument(parsed.arguments);
    if (!argument.ok()) return session.Fail(argument.status());
    if (absl::Status status = session.Prepare(); !status.ok()) {
      return session.Fail(status);
    }
    const absl::StatusOr<std::uint64_t> member = ResolveMember(session, *argument);
    if (!member.ok()) return session.Fail(member.status());
    const absl::StatusOr<Response> response =
        (session.client().cluster().*ask_)(*member, session.call_options());
    if (!response.ok()) return session.Fail(response.status());
    return session.Out(
        session.printer().MemberChange(MemberSentence(*member, outcome_, response->header()), *response));
  }

 private:
  const Usage& usage_;
  const Ask ask_;
  const std::string_view outcome_;
};

}  // namespace cairn::ctl
