#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <span>

#include "cmd/cairnctl/commands/auth/auth_command.h"
#include "cmd/cairnctl/commands/kv/requests.h"
#include "cmd/cairnctl/output/auth_text.h"
#include "cmd/cairnctl/output/go_text.h"

namespace cairn::ctl {
namespace {

struct PermissionRange {
  bool prefix = false;
  bool from_key = false;
  KeySpan span;

  void AddTo(FlagSet& flags) {
    flags.Add("prefix", &prefix, "all keys with this prefix")
        .Add("from-key", &from_key, "all keys greater than or equal to this key");
  }
  // `keys`: the key, and optionally the end of the range.
  absl::Status Parse(std::span<const std::string> keys) {
    if (prefix && from_key) return BadArguments("--from-key and --prefix flags are mutually exclusive");
    if (keys.size() > 1 && (prefix || from_key)) {
      return BadArguments(
          fmt::format("unexpected endkey argument with --{} flag", prefix ? "prefix" : "from-key"));
    }
    // No key is empty, so "" stands for the lowest one.
    span = {.key = keys[0].empty() ? std::string(1, '\0') : keys[0], .end = keys.size() > 1 ? keys[1] : ""};
    if (prefix) span = PrefixSpan(keys[0]);
    if (from_key) span = FromKeySpan(keys[0]);
    return absl::OkStatus();
  }
};

constexpr Usage kRoleAddUsage = {
    .path = "role add",
    .arguments = "<role name>",
    .summary = "Adds a role",
    .details = "",
    .examples = "cairnctl role add reader",
};

class RoleAddCommand final : public AuthCommand {
 public:
  RoleAddCommand()
      : AuthCommand(kRoleAddUsage, {1, 1, "role add command requires role name as its argument"}) {}

 private:
  absl::StatusOr<std::string> Execute(const Arguments& arguments) override {
    CAIRN_ASSIGN_OR_RETURN(const auto response, auth().RoleAdd(arguments[0], call()));
    return Format(fmt::format("Role {} created\n", PrintableName(arguments[0])), response);
  }
};

constexpr Usage kRoleDeleteUsage = {
    .path = "role delete",
    .arguments = "<role name>",
    .summary = "Deletes a role",
    .details = "It is also revoked from all users.",
    .examples = "cairnctl role delete reader",
};

class RoleDeleteCommand final : public AuthCommand {
 public:
  RoleDeleteCommand()
      : AuthCommand(kRoleDeleteUsage, {1, 1, "role delete command requires role name as its argument"}) {}

 private:
  absl::StatusOr<std::string> Execute(const Arguments& arguments) override {
    CAIRN_ASSIGN_OR_RETURN(const auto response, auth().RoleDelete(arguments[0], call()));
    return Format(fmt::format("Role {} deleted\n", PrintableName(arguments[0])), response);
  }
};

constexpr Usage kRoleGetUsage = {
    .path = "role get",
    .arguments = "<role name>",
    .summary = "Prints the permissions of a role",
    .details = "",
    .examples = "cairnctl role get reader",
};

class RoleGetCommand final : public AuthCommand {
 public:
  RoleGetCommand()
      : AuthCommand(kRoleGetUsage, {1, 1, "role get command requires role name as its argument"}) {}

 private:
  absl::StatusOr<std::string> Execute(const Arguments& arguments) override {
    CAIRN_ASSIGN_OR_RETURN(const auto response, auth().RoleGet(arguments[0], call()));
    return Format(RoleText(arguments[0], response), response);
  }
};

constexpr Usage kRoleListUsage = {
    .path = "role list",
    .arguments = "",
    .summary = "Lists all roles",
    .details = "",
    .examples = "cairnctl role list",
};

class RoleListCommand final : public AuthCommand {
 public:
  RoleListCommand() : AuthCommand(kRoleListUsage, {0, 0, "role list command requires no arguments"}) {}

 private:
  absl::StatusOr<std::string> Execute(const Arguments& /*arguments*/) override {
    CAIRN_ASSIGN_OR_RETURN(const auto response, auth().RoleList(call()));
    return Format(NameLines(response.roles()), response);
  }
};

constexpr Usage kRoleGrantPermissionUsage = {
    .path = "role grant-permission",
    .arguments = "<role name> <read|write|readwrite> <key> [endkey]",
    .summary = "Grants a role access to a key or a range",
    .details = "Granting the same range again replaces its permission type.",
    .examples = "cairnctl role grant-permission reader read app/ --prefix",
};

class RoleGrantPermissionCommand final : public AuthCommand {
 public:
  RoleGrantPermissionCommand()
      : AuthCommand(
            kRoleGrantPermissionUsage,
            {3, 4,
             "role grant command requires role name, permission type, and key [endkey] as its argument"}) {}
  void AddFlags(FlagSet& flags) override { range_.AddTo(flags); }

 private:
  absl::Status ReadInput(const Arguments& arguments) override {
    if (!authpb::Permission::Type_Parse(absl::AsciiStrToUpper(arguments[1]), &type_)) {
      return BadArguments("invalid permission type: " + arguments[1]);
    }
    return range_.Parse(std::span(arguments).subspan(2));
  }
  absl::StatusOr<std::string> Execute(const Arguments& arguments) override {
    authpb::Permission permission;
    permission.set_permtype(type_);
    permission.set_key(range_.span.key);
    permission.set_range_end(range_.span.end);
    CAIRN_ASSIGN_OR_RETURN(const auto response, auth().RoleGrantPermission(arguments[0], permission, call()));
    return Format(fmt::format("Role {} updated\n", PrintableName(arguments[0])), response);
  }

  PermissionRange range_;
  authpb::Permission::Type type_ = authpb::Permission::READ;
};

constexpr Usage kRoleRevokePermissionUsage = {
    .path = "role revoke-permission",
    .arguments = "<role name> <key> [endkey]",
    .summary = "Revokes a permission from a role",
    .details = "The range must be exactly one that was granted.",
    .examples = "cairnctl role revoke-permission reader app/ --prefix",
};

class RoleRevokePermissionCommand final : public AuthCommand {
 public:
  RoleRevokePermissionCommand()
      : AuthCommand(
            kRoleRevokePermissionUsage,
            {2, 3, "role revoke-permission command requires role name and key [endkey] as its argument"}) {}
  void AddFlags(FlagSet& flags) override { range_.AddTo(flags); }

 private:
  absl::Status ReadInput(const Arguments& arguments) override {
    return range_.Parse(std::span(arguments).subspan(1));
  }
  absl::StatusOr<std::string> Execute(const Arguments& arguments) override {
    const KeySpan& span = range_.span;
    CAIRN_ASSIGN_OR_RETURN(const auto response,
                           auth().RoleRevokePermission(arguments[0], span.key, span.end, call()));
    return Format(
        fmt::format("Permission of {} {} is revoked from role {}\n", span.end.empty() ? "key" : "range",
                    RangeText(arguments[1], span.end), PrintableName(arguments[0])),
        response);
  }

  PermissionRange range_;
};

}  // namespace

std::unique_ptr<Command> NewRoleAddCommand() { return std::make_unique<RoleAddCommand>(); }
std::unique_ptr<Command> NewRoleDeleteCommand() { return std::make_unique<RoleDeleteCommand>(); }
std::unique_ptr<Command> NewRoleGetCommand() { return std::make_unique<RoleGetCommand>(); }
std::unique_ptr<Command> NewRoleListCommand() { return std::make_unique<RoleListCommand>(); }
std::unique_ptr<Command> NewRoleGrantPermissionCommand() {
  return std::make_unique<RoleGrantPermissionCommand>();
}
std::unique_ptr<Command> NewRoleRevokePermissionCommand() {
  return std::make_unique<RoleRevokePermissionCommand>();
}

}  // namespace cairn::ctl
