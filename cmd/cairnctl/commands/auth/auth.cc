#include <fmt/format.h>

#include "cmd/cairnctl/cli/auth_calls.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kAuthEnableUsage = {
    .path = "auth enable",
    .arguments = "",
    .summary = "Enables authentication",
    .details = "The user root must exist. It is granted the role root if it lacks it.",
    .examples = "cairnctl auth enable",
};

absl::Status RunAuthEnable(CommandContext& context, const Arguments& arguments) {
  if (!arguments.empty()) return BadArguments("auth enable command does not accept any arguments");
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_RETURN_IF_ERROR(EnableAuthWithRootRole(context.client().auth(), context.call_options()));
  return context.Write("Authentication Enabled\n");
}

constexpr Usage kAuthDisableUsage = {
    .path = "auth disable",
    .arguments = "",
    .summary = "Disables authentication",
    .details = "Users and roles are kept.",
    .examples = "cairnctl auth disable --user root",
};

absl::Status RunAuthDisable(CommandContext& context, const Arguments& arguments) {
  if (!arguments.empty()) return BadArguments("auth disable command does not accept any arguments");
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_RETURN_IF_ERROR(context.client().auth().Disable(context.call_options()).status());
  return context.Write("Authentication Disabled\n");
}

constexpr Usage kAuthStatusUsage = {
    .path = "auth status",
    .arguments = "",
    .summary = "Prints whether authentication is enabled",
    .details = "",
    .examples = "cairnctl auth status",
};

absl::Status RunAuthStatus(CommandContext& context, const Arguments& arguments) {
  if (!arguments.empty()) return BadArguments("auth status command does not accept any arguments");
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(const auto response, context.client().auth().Status(context.call_options()));
  return PrintAuth(context,
                   fmt::format("Authentication Status: {}\nAuthRevision: {}\n", response.enabled(),
                               response.authrevision()),
                   response);
}

}  // namespace

constexpr CliCommand kAuthEnableCommand = {kAuthEnableUsage, WithoutFlags<RunAuthEnable>};
constexpr CliCommand kAuthDisableCommand = {kAuthDisableUsage, WithoutFlags<RunAuthDisable>};
constexpr CliCommand kAuthStatusCommand = {kAuthStatusUsage, WithoutFlags<RunAuthStatus>};

}  // namespace cairn::ctl
