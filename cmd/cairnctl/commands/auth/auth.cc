#include <fmt/format.h>

#include "cmd/cairnctl/cli/enable_auth.h"
#include "cmd/cairnctl/commands/auth/auth_command.h"

namespace cairn::ctl {
namespace {

constexpr Usage kAuthEnableUsage = {
    .path = "auth enable",
    .arguments = "",
    .summary = "Enables authentication",
    .details = "The user root must exist. It is granted the role root if it lacks it.",
    .examples = "cairnctl auth enable",
};

class AuthEnableCommand final : public AuthCommand {
 public:
  AuthEnableCommand()
      : AuthCommand(kAuthEnableUsage, {0, 0, "auth enable command does not accept any arguments"}) {}

 private:
  absl::StatusOr<std::string> Execute(const Arguments& /*arguments*/) override {
    CAIRN_RETURN_IF_ERROR(EnableAuthWithRootRole(auth(), call()));
    return "Authentication Enabled\n";
  }
};

constexpr Usage kAuthDisableUsage = {
    .path = "auth disable",
    .arguments = "",
    .summary = "Disables authentication",
    .details = "Users and roles are kept.",
    .examples = "cairnctl auth disable --user root",
};

class AuthDisableCommand final : public AuthCommand {
 public:
  AuthDisableCommand()
      : AuthCommand(kAuthDisableUsage, {0, 0, "auth disable command does not accept any arguments"}) {}

 private:
  absl::StatusOr<std::string> Execute(const Arguments& /*arguments*/) override {
    CAIRN_RETURN_IF_ERROR(auth().Disable(call()).status());
    return "Authentication Disabled\n";
  }
};

constexpr Usage kAuthStatusUsage = {
    .path = "auth status",
    .arguments = "",
    .summary = "Prints whether authentication is enabled",
    .details = "",
    .examples = "cairnctl auth status",
};

class AuthStatusCommand final : public AuthCommand {
 public:
  AuthStatusCommand()
      : AuthCommand(kAuthStatusUsage, {0, 0, "auth status command does not accept any arguments"}) {}

 private:
  absl::StatusOr<std::string> Execute(const Arguments& /*arguments*/) override {
    CAIRN_ASSIGN_OR_RETURN(const auto response, auth().Status(call()));
    return Format(fmt::format("Authentication Status: {}\nAuthRevision: {}\n", response.enabled(),
                              response.authrevision()),
                  response);
  }
};

}  // namespace

std::unique_ptr<Command> NewAuthEnableCommand() { return std::make_unique<AuthEnableCommand>(); }
std::unique_ptr<Command> NewAuthDisableCommand() { return std::make_unique<AuthDisableCommand>(); }
std::unique_ptr<Command> NewAuthStatusCommand() { return std::make_unique<AuthStatusCommand>(); }

}  // namespace cairn::ctl
