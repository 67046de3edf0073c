#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <span>

#include "cmd/cairnctl/cli/auth_calls.h"
#include "cmd/cairnctl/commands/kv/requests.h"
#include "cmd/cairnctl/output/auth_text.h"
#include "cmd/cairnctl/output/go_text.h"
#include "raft/base/status.h"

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

absl::Status RunRoleAdd(CommandContext& context, const Arguments& arguments) {
  if (arguments.size() != 1) return BadArguments("role add command requires role name as its argument");
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         context.client().auth().RoleAdd(arguments[0], context.call_options()));
  return PrintAuth(context, fmt::format("Role {} created\n", PrintableName(arguments[0])), response);
}

constexpr Usage kRoleDeleteUsage = {
    .path = "role delete",
    .arguments = "<role name>",
    .summary = "Deletes a role",
    .details = "It is also revoked from all users.",
    .examples = "cairnctl role delete reader",
};

absl::Status RunRoleDelete(CommandContext& context, const Arguments& arguments) {
  if (arguments.size() != 1) return BadArguments("role delete command requires role name as its argument");
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         context.client().auth().RoleDelete(arguments[0], context.call_options()));
  return PrintAuth(context, fmt::format("Role {} deleted\n", PrintableName(arguments[0])), response);
}

constexpr Usage kRoleGetUsage = {
    .path = "role get",
    .arguments = "<role name>",
    .summary = "Prints the permissions of a role",
    .details = "",
    .examples = "cairnctl role get reader",
};

absl::Status RunRoleGet(CommandContext& context, const Arguments& arguments) {
  if (arguments.size() != 1) return BadArguments("role get command requires role name as its argument");
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         context.client().auth().RoleGet(arguments[0], context.call_options()));
  return PrintAuth(context, RoleText(arguments[0], response), response);
}

constexpr Usage kRoleListUsage = {
    .path = "role list",
    .arguments = "",
    .summary = "Lists all roles",
    .details = "",
    .examples = "cairnctl role list",
};

absl::Status RunRoleList(CommandContext& context, const Arguments& arguments) {
  if (!arguments.empty()) return BadArguments("role list command requires no arguments");
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(const auto response, context.client().auth().RoleList(context.call_options()));
  return PrintAuth(context, NameLines(response.roles()), response);
}

constexpr Usage kRoleGrantPermissionUsage = {
    .path = "role grant-permission",
    .arguments = "<role name> <read|write|readwrite> <key> [endkey]",
    .summary = "Grants a role access to a key or a range",
    .details =
        "Granting the same range again replaces its permission type.\n"
        "Two keys stand for rights. cairn:right:backup allows `snapshot save`. cairn:right:on-call allows "
        "check,\n"
        "top, slow-requests, defrag, move-leader and alarm disarm. A range that covers them gives no right.",
    .examples =
        "cairnctl role grant-permission reader read app/ --prefix\n"
        "cairnctl role grant-permission on-call read cairn:right:on-call",
};

absl::Status RunRoleGrantPermission(CommandContext& context, const Arguments& arguments,
                                    PermissionRange& flags) {
  if (arguments.size() < 3 || arguments.size() > 4)
    return BadArguments(
        "role grant command requires role name, permission type, and key [endkey] as its argument");
  authpb::Permission::Type type = authpb::Permission::READ;
  if (!authpb::Permission::Type_Parse(absl::AsciiStrToUpper(arguments[1]), &type)) {
    return BadArguments("invalid permission type: " + arguments[1]);
  }
  CAIRN_RETURN_IF_ERROR(flags.Parse(std::span(arguments).subspan(2)));
  CAIRN_RETURN_IF_ERROR(RejectAccidentalRange(context.flags(), 2));
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  authpb::Permission permission;
  permission.set_permtype(type);
  permission.set_key(flags.span.key);
  permission.set_range_end(flags.span.end);
  CAIRN_ASSIGN_OR_RETURN(const auto response, context.client().auth().RoleGrantPermission(
                                                  arguments[0], permission, context.call_options()));
  return PrintAuth(context, fmt::format("Role {} updated\n", PrintableName(arguments[0])), response);
}

constexpr Usage kRoleRevokePermissionUsage = {
    .path = "role revoke-permission",
    .arguments = "<role name> <key> [endkey]",
    .summary = "Revokes a permission from a role",
    .details = "The range must be exactly one that was granted.",
    .examples = "cairnctl role revoke-permission reader app/ --prefix",
};

absl::Status RunRoleRevokePermission(CommandContext& context, const Arguments& arguments,
                                     PermissionRange& flags) {
  if (arguments.size() < 2 || arguments.size() > 3)
    return BadArguments("role revoke-permission command requires role name and key [endkey] as its argument");
  CAIRN_RETURN_IF_ERROR(flags.Parse(std::span(arguments).subspan(1)));
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  const KeySpan& span = flags.span;
  CAIRN_ASSIGN_OR_RETURN(const auto response, context.client().auth().RoleRevokePermission(
                                                  arguments[0], span.key, span.end, context.call_options()));
  return PrintAuth(
      context,
      fmt::format("Permission of {} {} is revoked from role {}\n", span.end.empty() ? "key" : "range",
                  RangeText(arguments[1], span.end), PrintableName(arguments[0])),
      response);
}

}  // namespace

constexpr CliCommand kRoleAddCommand = {kRoleAddUsage, WithoutFlags<RunRoleAdd>};
constexpr CliCommand kRoleDeleteCommand = {kRoleDeleteUsage, WithoutFlags<RunRoleDelete>};
constexpr CliCommand kRoleGetCommand = {kRoleGetUsage, WithoutFlags<RunRoleGet>};
constexpr CliCommand kRoleListCommand = {kRoleListUsage, WithoutFlags<RunRoleList>};
constexpr CliCommand kRoleGrantPermissionCommand = {kRoleGrantPermissionUsage,
                                                    WithFlags<PermissionRange, RunRoleGrantPermission>};
constexpr CliCommand kRoleRevokePermissionCommand = {kRoleRevokePermissionUsage,
                                                     WithFlags<PermissionRange, RunRoleRevokePermission>};

}  // namespace cairn::ctl
