#include <fmt/format.h>

#include "cmd/cairnctl/cli/auth_calls.h"
#include "cmd/cairnctl/output/auth_text.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/config/stray_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

struct NewPassword {
  bool interactive = true;
  std::string text;

  void AddTo(FlagSet& flags) {
    flags.Add("interactive", &interactive, "prompt twice; false: read one line of standard input");
  }
  absl::Status Read(const std::string& user) {
    CAIRN_ASSIGN_OR_RETURN(text, ReadPassword(fmt::format("Password of {}: ", user)));
    if (text.empty()) return BadArguments("empty password");
    if (kv::HasInvisibleEdge(text))
      return BadArguments("the password begins or ends with a space or an invisible character; remove it");
    if (!interactive) return absl::OkStatus();
    CAIRN_ASSIGN_OR_RETURN(const std::string again,
                           ReadPassword(fmt::format("Type password of {} again for confirmation: ", user)));
    return again == text ? absl::OkStatus() : BadArguments("given passwords are different");
  }
};

constexpr Usage kUserAddUsage = {
    .path = "user add",
    .arguments = "<user name or user:password>",
    .summary = "Adds a user",
    .details = "Prompts for the password unless one is given.",
    .examples =
        "cairnctl user add alice\n"
        "cairnctl user add alice --interactive=false < password.txt\n"
        "cairnctl user add apiserver --no-password",
};

struct UserAddFlags {
  NewPassword password;
  bool no_password = false;

  void AddTo(FlagSet& flags) {
    password.AddTo(flags);
    flags.Add("new-user-password", &password.text, "the password; the name may then contain a colon")
        .Add("no-password", &no_password, "identify the user only by a client certificate's common name");
  }
};

// Returns the name in `argument`, and sets the password unless a flag has.
absl::StatusOr<std::string> ReadNewUser(const std::string& argument, UserAddFlags& flags) {
  if (flags.no_password || !flags.password.text.empty()) return argument;
  const std::size_t colon = argument.find(':');
  if (colon == 0) return BadArguments("empty user name is not allowed");
  if (colon == std::string::npos) {
    CAIRN_RETURN_IF_ERROR(flags.password.Read(argument));
  } else {
    flags.password.text = argument.substr(colon + 1);
  }
  return argument.substr(0, colon);
}

absl::Status RunUserAdd(CommandContext& context, const Arguments& arguments, UserAddFlags& flags) {
  if (arguments.size() != 1) return BadArguments("user add command requires user name as its argument");
  CAIRN_ASSIGN_OR_RETURN(const std::string name, ReadNewUser(arguments[0], flags));
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  const std::optional<std::string> password =
      flags.no_password ? std::nullopt : std::optional(flags.password.text);
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         context.client().auth().UserAdd(name, password, context.call_options()));
  return PrintAuth(context, fmt::format("User {} created\n", PrintableName(name)), response);
}

constexpr Usage kUserDeleteUsage = {
    .path = "user delete",
    .arguments = "<user name>",
    .summary = "Deletes a user",
    .details = "",
    .examples = "cairnctl user delete alice",
};

absl::Status RunUserDelete(CommandContext& context, const Arguments& arguments) {
  if (arguments.size() != 1) return BadArguments("user delete command requires user name as its argument");
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         context.client().auth().UserDelete(arguments[0], context.call_options()));
  return PrintAuth(context, fmt::format("User {} deleted\n", PrintableName(arguments[0])), response);
}

constexpr Usage kUserGetUsage = {
    .path = "user get",
    .arguments = "<user name>",
    .summary = "Prints the roles of a user",
    .details = "",
    .examples = "cairnctl user get alice --detail",
};

struct UserGetFlags {
  bool detail = false;

  void AddTo(FlagSet& flags) { flags.Add("detail", &detail, "also print the permissions of each role"); }
};

absl::Status RunUserGet(CommandContext& context, const Arguments& arguments, const UserGetFlags& flags) {
  if (arguments.size() != 1) return BadArguments("user get command requires user name as its argument");
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         context.client().auth().UserGet(arguments[0], context.call_options()));
  std::string text = fmt::format("User: {}\n", PrintableName(arguments[0]));
  if (!flags.detail) {
    text += "Roles:";
    for (const std::string& role : response.roles()) text += " " + PrintableName(role);
    return PrintAuth(context, text + "\n", response);
  }
  for (const std::string& name : response.roles()) {
    CAIRN_ASSIGN_OR_RETURN(const auto role, context.client().auth().RoleGet(name, context.call_options()));
    text += "\n" + context.printer().Auth(RoleText(name, role), role.header(), role);
  }
  return context.Write(text);
}

constexpr Usage kUserListUsage = {
    .path = "user list",
    .arguments = "",
    .summary = "Lists all users",
    .details = "",
    .examples = "cairnctl user list",
};

absl::Status RunUserList(CommandContext& context, const Arguments& arguments) {
  if (!arguments.empty()) return BadArguments("user list command requires no arguments");
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(const auto response, context.client().auth().UserList(context.call_options()));
  return PrintAuth(context, NameLines(response.users()), response);
}

constexpr Usage kUserPasswdUsage = {
    .path = "user passwd",
    .arguments = "<user name>",
    .summary = "Changes the password of a user",
    .details = "",
    .examples = "cairnctl user passwd alice",
};

absl::Status RunUserPasswd(CommandContext& context, const Arguments& arguments, NewPassword& flags) {
  if (arguments.size() != 1) return BadArguments("user passwd command requires user name as its argument");
  CAIRN_RETURN_IF_ERROR(flags.Read(arguments[0]));
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(const auto response, context.client().auth().UserChangePassword(
                                                  arguments[0], flags.text, context.call_options()));
  return PrintAuth(context, "Password updated\n", response);
}

constexpr Usage kUserGrantRoleUsage = {
    .path = "user grant-role",
    .arguments = "<user name> <role name>",
    .summary = "Grants a role to a user",
    .details = "",
    .examples = "cairnctl user grant-role alice reader",
};

absl::Status RunUserGrantRole(CommandContext& context, const Arguments& arguments) {
  if (arguments.size() != 2)
    return BadArguments("user grant command requires user name and role name as its argument");
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(const auto response, context.client().auth().UserGrantRole(
                                                  arguments[0], arguments[1], context.call_options()));
  return PrintAuth(context,
                   fmt::format("Role {} is granted to user {}\n", PrintableName(arguments[1]),
                               PrintableName(arguments[0])),
                   response);
}

constexpr Usage kUserRevokeRoleUsage = {
    .path = "user revoke-role",
    .arguments = "<user name> <role name>",
    .summary = "Revokes a role from a user",
    .details = "",
    .examples = "cairnctl user revoke-role alice reader",
};

absl::Status RunUserRevokeRole(CommandContext& context, const Arguments& arguments) {
  if (arguments.size() != 2)
    return BadArguments("user revoke-role requires user name and role name as its argument");
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(const auto response, context.client().auth().UserRevokeRole(
                                                  arguments[0], arguments[1], context.call_options()));
  return PrintAuth(context,
                   fmt::format("Role {} is revoked from user {}\n", PrintableName(arguments[1]),
                               PrintableName(arguments[0])),
                   response);
}

}  // namespace

constexpr CliCommand kUserAddCommand = {kUserAddUsage, WithFlags<UserAddFlags, RunUserAdd>};
constexpr CliCommand kUserDeleteCommand = {kUserDeleteUsage, WithoutFlags<RunUserDelete>};
constexpr CliCommand kUserGetCommand = {kUserGetUsage, WithFlags<UserGetFlags, RunUserGet>};
constexpr CliCommand kUserListCommand = {kUserListUsage, WithoutFlags<RunUserList>};
constexpr CliCommand kUserPasswdCommand = {kUserPasswdUsage, WithFlags<NewPassword, RunUserPasswd>};
constexpr CliCommand kUserGrantRoleCommand = {kUserGrantRoleUsage, WithoutFlags<RunUserGrantRole>};
constexpr CliCommand kUserRevokeRoleCommand = {kUserRevokeRoleUsage, WithoutFlags<RunUserRevokeRole>};

}  // namespace cairn::ctl
