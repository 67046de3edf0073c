#include <fmt/format.h>

#include "cmd/cairnctl/commands/auth/auth_command.h"
#include "cmd/cairnctl/output/auth_text.h"
#include "cmd/cairnctl/output/go_text.h"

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

class UserAddCommand final : public AuthCommand {
 public:
  UserAddCommand()
      : AuthCommand(kUserAddUsage, {1, 1, "user add command requires user name as its argument"}) {}
  void AddFlags(FlagSet& flags) override {
    password_.AddTo(flags);
    flags.Add("new-user-password", &password_.text, "the password; the name may then contain a colon")
        .Add("no-password", &no_password_, "identify the user only by a client certificate's common name");
  }

 private:
  absl::Status ReadInput(const Arguments& arguments) override {
    name_ = arguments[0];
    if (no_password_ || !password_.text.empty()) return absl::OkStatus();
    const std::size_t colon = name_.find(':');
    if (colon == std::string::npos) return password_.Read(name_);
    password_.text = name_.substr(colon + 1);
    name_.resize(colon);
    return name_.empty() ? BadArguments("empty user name is not allowed") : absl::OkStatus();
  }
  absl::StatusOr<std::string> Execute(const Arguments& /*arguments*/) override {
    const std::optional<std::string> password = no_password_ ? std::nullopt : std::optional(password_.text);
    CAIRN_ASSIGN_OR_RETURN(const auto response, auth().UserAdd(name_, password, call()));
    return Format(fmt::format("User {} created\n", PrintableName(name_)), response);
  }

  std::string name_;
  NewPassword password_;
  bool no_password_ = false;
};

constexpr Usage kUserDeleteUsage = {
    .path = "user delete",
    .arguments = "<user name>",
    .summary = "Deletes a user",
    .details = "",
    .examples = "cairnctl user delete alice",
};

class UserDeleteCommand final : public AuthCommand {
 public:
  UserDeleteCommand()
      : AuthCommand(kUserDeleteUsage, {1, 1, "user delete command requires user name as its argument"}) {}

 private:
  absl::StatusOr<std::string> Execute(const Arguments& arguments) override {
    CAIRN_ASSIGN_OR_RETURN(const auto response, auth().UserDelete(arguments[0], call()));
    return Format(fmt::format("User {} deleted\n", PrintableName(arguments[0])), response);
  }
};

constexpr Usage kUserGetUsage = {
    .path = "user get",
    .arguments = "<user name>",
    .summary = "Prints the roles of a user",
    .details = "",
    .examples = "cairnctl user get alice --detail",
};

class UserGetCommand final : public AuthCommand {
 public:
  UserGetCommand()
      : AuthCommand(kUserGetUsage, {1, 1, "user get command requires user name as its argument"}) {}
  void AddFlags(FlagSet& flags) override {
    flags.Add("detail", &detail_, "also print the permissions of each role");
  }

 private:
  absl::StatusOr<std::string> Execute(const Arguments& arguments) override {
    CAIRN_ASSIGN_OR_RETURN(const auto response, auth().UserGet(arguments[0], call()));
    std::string text = fmt::format("User: {}\n", PrintableName(arguments[0]));
    if (!detail_) {
      text += "Roles:";
      for (const std::string& role : response.roles()) text += " " + PrintableName(role);
      return Format(text + "\n", response);
    }
    for (const std::string& name : response.roles()) {
      CAIRN_ASSIGN_OR_RETURN(const auto role, auth().RoleGet(name, call()));
      text += "\n" + Format(RoleText(name, role), role);
    }
    return text;
  }

  bool detail_ = false;
};

constexpr Usage kUserListUsage = {
    .path = "user list",
    .arguments = "",
    .summary = "Lists all users",
    .details = "",
    .examples = "cairnctl user list",
};

class UserListCommand final : public AuthCommand {
 public:
  UserListCommand() : AuthCommand(kUserListUsage, {0, 0, "user list command requires no arguments"}) {}

 private:
  absl::StatusOr<std::string> Execute(const Arguments& /*arguments*/) override {
    CAIRN_ASSIGN_OR_RETURN(const auto response, auth().UserList(call()));
    return Format(NameLines(response.users()), response);
  }
};

constexpr Usage kUserPasswdUsage = {
    .path = "user passwd",
    .arguments = "<user name>",
    .summary = "Changes the password of a user",
    .details = "",
    .examples = "cairnctl user passwd alice",
};

class UserPasswdCommand final : public AuthCommand {
 public:
  UserPasswdCommand()
      : AuthCommand(kUserPasswdUsage, {1, 1, "user passwd command requires user name as its argument"}) {}
  void AddFlags(FlagSet& flags) override { password_.AddTo(flags); }

 private:
  absl::Status ReadInput(const Arguments& arguments) override { return password_.Read(arguments[0]); }
  absl::StatusOr<std::string> Execute(const Arguments& arguments) override {
    CAIRN_ASSIGN_OR_RETURN(const auto response,
                           auth().UserChangePassword(arguments[0], password_.text, call()));
    return Format("Password updated\n", response);
  }

  NewPassword password_;
};

constexpr Usage kUserGrantRoleUsage = {
    .path = "user grant-role",
    .arguments = "<user name> <role name>",
    .summary = "Grants a role to a user",
    .details = "",
    .examples = "cairnctl user grant-role alice reader",
};

class UserGrantRoleCommand final : public AuthCommand {
 public:
  UserGrantRoleCommand()
      : AuthCommand(kUserGrantRoleUsage,
                    {2, 2, "user grant command requires user name and role name as its argument"}) {}

 private:
  absl::StatusOr<std::string> Execute(const Arguments& arguments) override {
    CAIRN_ASSIGN_OR_RETURN(const auto response, auth().UserGrantRole(arguments[0], arguments[1], call()));
    return Format(fmt::format("Role {} is granted to user {}\n", PrintableName(arguments[1]),
                              PrintableName(arguments[0])),
                  response);
  }
};

constexpr Usage kUserRevokeRoleUsage = {
    .path = "user revoke-role",
    .arguments = "<user name> <role name>",
    .summary = "Revokes a role from a user",
    .details = "",
    .examples = "cairnctl user revoke-role alice reader",
};

class UserRevokeRoleCommand final : public AuthCommand {
 public:
  UserRevokeRoleCommand()
      : AuthCommand(kUserRevokeRoleUsage,
                    {2, 2, "user revoke-role requires user name and role name as its argument"}) {}

 private:
  absl::StatusOr<std::string> Execute(const Arguments& arguments) override {
    CAIRN_ASSIGN_OR_RETURN(const auto response, auth().UserRevokeRole(arguments[0], arguments[1], call()));
    return Format(fmt::format("Role {} is revoked from user {}\n", PrintableName(arguments[1]),
                              PrintableName(arguments[0])),
                  response);
  }
};

}  // namespace

std::unique_ptr<Command> NewUserAddCommand() { return std::make_unique<UserAddCommand>(); }
std::unique_ptr<Command> NewUserDeleteCommand() { return std::make_unique<UserDeleteCommand>(); }
std::unique_ptr<Command> NewUserGetCommand() { return std::make_unique<UserGetCommand>(); }
std::unique_ptr<Command> NewUserListCommand() { return std::make_unique<UserListCommand>(); }
std::unique_ptr<Command> NewUserPasswdCommand() { return std::make_unique<UserPasswdCommand>(); }
std::unique_ptr<Command> NewUserGrantRoleCommand() { return std::make_unique<UserGrantRoleCommand>(); }
std::unique_ptr<Command> NewUserRevokeRoleCommand() { return std::make_unique<UserRevokeRoleCommand>(); }

}  // namespace cairn::ctl
