#include "kv/etcd/takeover/source_auth.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "kv/auth/change.h"
#include "kv/auth/errors.h"
#include "kv/model/errors.h"
#include "raft/base/checksum.h"

namespace cairn::kv::etcd::takeover {
namespace {

// A user or role that is deleted after it was listed.
absl::Status ConflictIfDeleted(const absl::Status& status) {
  return IsError(status, auth::UserNotFound()) || IsError(status, auth::RoleNotFound())
             ? errors::FollowConflict()
             : status;
}

absl::StatusOr<auth::User> GetUser(Source& source, const std::string& name) {
  pb::AuthUserGetRequest request;
  request.set_name(name);
  const auto response = source.Read(&pb::Auth::Stub::UserGet, request);
  if (!response.ok()) return ConflictIfDeleted(response.status());
  auth::User user{.name = name, .roles = {response->roles().begin(), response->roles().end()}};
  std::ranges::sort(user.roles);
  return user;
}

absl::StatusOr<auth::Role> GetRole(Source& source, const std::string& name) {
  if (name == auth::kRoot) return auth::Role(name, {});
  pb::AuthRoleGetRequest request;
  request.set_role(name);
  const auto response = source.Read(&pb::Auth::Stub::RoleGet, request);
  if (!response.ok()) return ConflictIfDeleted(response.status());
  std::vector<auth::Permission> permissions;
  for (const authpb::Permission& permission : response->perm()) {
    // As in ReadAuthBuckets().
    if (!permission.key().empty() && authpb::Permission::Type_IsValid(permission.permtype()))
      permissions.push_back(auth::FromProto(permission));
  }
  return auth::Role(name, std::move(permissions));
}

template <class Entry, class Names>
absl::Status GetAll(Source& source, const Names& names,
                    absl::StatusOr<Entry> (*get)(Source&, const std::string&),
                    auth::NameTable<Entry>& table) {
  absl::Mutex mu;
  return CallConcurrently(static_cast<std::size_t>(names.size()), [&](std::size_t i) {
    CAIRN_ASSIGN_OR_RETURN(Entry entry, get(source, names[static_cast<int>(i)]));
    const absl::MutexLock lock(&mu);
    table.Put(std::move(entry));
    return absl::OkStatus();
  });
}

std::uint64_t FingerprintOfRole(const auth::Role& role) {
  std::uint64_t sum = 0;
  // The root role's permissions have no effect, and etcd does not show the stored ones.
  if (role.name != auth::kRoot) {
    for (const auth::Permission& permission : role.permissions)
      sum += Checksum(auth::ToProto(permission).SerializeAsString());
  }
  return Checksum(role.name, sum);
}

}  // namespace

absl::StatusOr<auth::State> ListUsersAndRoles(Source& source) {
  CAIRN_ASSIGN_OR_RETURN(const auto users, source.Read(&pb::Auth::Stub::UserList, pb::AuthUserListRequest()));
  CAIRN_ASSIGN_OR_RETURN(const auto roles, source.Read(&pb::Auth::Stub::RoleList, pb::AuthRoleListRequest()));
  auth::State state;
  CAIRN_RETURN_IF_ERROR(GetAll(source, users.users(), &GetUser, state.users));
  CAIRN_RETURN_IF_ERROR(GetAll(source, roles.roles(), &GetRole, state.roles));
  return state;
}

absl::StatusOr<bool> ProbeAuthEnabled(Source& source) {
  absl::Status login = source.Read(&pb::Auth::Stub::Authenticate, pb::AuthenticateRequest()).status();
  if (IsError(login, auth::NotEnabled())) return false;
  if (login.ok() || IsError(login, auth::LoginFailed())) return true;
  return login;
}

absl::StatusOr<bool> HasSameRights(Source& source, const auth::State& copy, const std::string& name) {
  const auth::User* const known = copy.users.Find(name);
  if (known == nullptr) return false;
  CAIRN_ASSIGN_OR_RETURN(const auth::User user, GetUser(source, name));
  if (user.roles != known->roles) return false;
  if (user.HasRole(auth::kRoot)) return true;
  for (const std::string& role_name : user.roles) {
    CAIRN_ASSIGN_OR_RETURN(const auth::Role role, GetRole(source, role_name));
    const auth::Role* const known_role = copy.roles.Find(role_name);
    if (known_role == nullptr || FingerprintOfRole(role) != FingerprintOfRole(*known_role)) return false;
  }
  return true;
}

std::uint64_t FingerprintOf(const auth::State& state, std::uint64_t seed) {
  std::uint64_t chain = Checksum(state.enabled ? "enabled" : "disabled", seed);
  for (const auto& user : state.users.all()) {
    chain = Checksum(user->name, chain + user->roles.size());
    for (const std::string& role : user->roles) chain = Checksum(role, chain);
  }
  for (const auto& role : state.roles.all()) chain += FingerprintOfRole(*role);
  return chain;
}

}  // namespace cairn::kv::etcd::takeover
