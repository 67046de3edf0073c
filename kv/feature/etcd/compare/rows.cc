#include "kv/feature/etcd/compare/rows.h"

#include <fmt/format.h>

#include "kv/client/server_error.h"
#include "kv/model/text.h"
#include "raft/base/checksum.h"

namespace cairn::kv::etcd::compare {
namespace {

absl::Status AddUsers(const Connection& member, const std::stop_token& stop, Rows& rows) {
  CAIRN_ASSIGN_OR_RETURN(const auto list,
                         member.Read(&pb::Auth::Stub::UserList, pb::AuthUserListRequest(), stop));
  for (const std::string& name : list.users()) {
    pb::AuthUserGetRequest request;
    request.set_name(name);
    const auto user = member.Read(&pb::Auth::Stub::UserGet, request, stop);
    if (IsError(user.status(), client::ServerError::kUserNotFound)) continue;
    CAIRN_RETURN_IF_ERROR(user.status());
    std::uint64_t sum = 0;
    for (const std::string& role : user->roles()) sum += Checksum(role);
    rows["user " + QuotedName(name)] += Checksum(name, sum);
    if (name != "root") continue;
    CAIRN_ASSIGN_OR_RETURN(const bool enabled, ReadAuthEnabled(member, stop));
    rows["whether auth is enabled"] = enabled ? 1 : 0;
  }
  return absl::OkStatus();
}

absl::Status AddRoles(const Connection& member, const std::stop_token& stop, Rows& rows) {
  CAIRN_ASSIGN_OR_RETURN(const auto list,
                         member.Read(&pb::Auth::Stub::RoleList, pb::AuthRoleListRequest(), stop));
  for (const std::string& name : list.roles()) {
    pb::AuthRoleGetRequest request;
    request.set_role(name);
    auto role = member.Read(&pb::Auth::Stub::RoleGet, request, stop);
    if (IsError(role.status(), client::ServerError::kRoleNotFound)) continue;
    CAIRN_RETURN_IF_ERROR(role.status());
    if (name == "root") role->clear_perm();  // Root has full access, which versions report differently.
    std::uint64_t sum = 0;
    for (const authpb::Permission& permission : role->perm()) sum += Checksum(permission.SerializeAsString());
    rows["role " + QuotedName(name)] += Checksum(name, sum);
  }
  return absl::OkStatus();
}

}  // namespace

std::string QuotedName(std::string_view name) {
  constexpr std::size_t kShownBytes = 200;
  return fmt::format("\"{}\"{}", EscapeUnprintable(name.substr(0, kShownBytes)),
                     name.size() > kShownBytes ? "..." : "");
}

absl::StatusOr<std::int64_t> ReadRevision(const Connection& member, const std::stop_token& stop) {
  pb::RangeRequest request;
  request.set_key("health");
  request.set_count_only(true);
  CAIRN_ASSIGN_OR_RETURN(const auto response, member.Read(&pb::KV::Stub::Range, request, stop));
  return response.header().revision();
}

absl::StatusOr<bool> ReadAuthEnabled(const Connection& member, const std::stop_token& stop) {
  const auto login = member.Read(&pb::Auth::Stub::Authenticate, pb::AuthenticateRequest(), stop);
  if (IsError(login.status(), client::ServerError::kAuthNotEnabled)) return false;
  if (login.ok() || IsError(login.status(), client::ServerError::kLoginFailed)) return true;
  return login.status();
}

absl::StatusOr<Rows> ReadLeases(const Connection& member, const std::stop_token& stop) {
  CAIRN_RETURN_IF_ERROR(ReadRevision(member, stop).status());  // The list itself is not linearizable.
  CAIRN_ASSIGN_OR_RETURN(const auto list,
                         member.Read(&pb::Lease::Stub::LeaseLeases, pb::LeaseLeasesRequest(), stop));
  Rows rows;
  for (const pb::LeaseStatus& lease : list.leases()) rows[fmt::format("lease {:016x}", lease.id())] = 0;
  return rows;
}

absl::StatusOr<Rows> ReadUsersAndRoles(const Connection& member, const std::stop_token& stop) {
  Rows rows;
  CAIRN_RETURN_IF_ERROR(AddUsers(member, stop, rows));
  CAIRN_RETURN_IF_ERROR(AddRoles(member, stop, rows));
  return rows;
}

absl::StatusOr<Rows> ReadAuthRevision(const Connection& member, const std::stop_token& stop) {
  CAIRN_ASSIGN_OR_RETURN(const auto status,
                         member.Read(&pb::Auth::Stub::AuthStatus, pb::AuthStatusRequest(), stop));
  return Rows{{"the number of changes to users, passwords and roles", status.authrevision()}};
}

}  // namespace cairn::kv::etcd::compare
