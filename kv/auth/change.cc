#include "kv/auth/change.h"

#include <fmt/format.h>

#include "kv/auth/errors.h"
#include "kv/model/range.h"
#include "raft/base/status.h"

namespace cairn::kv::auth {
namespace {

using v1::AuthChange;

absl::Status CheckNameLength(std::string_view name) {
  if (name.size() <= kMaxNameBytes) return absl::OkStatus();
  return absl::InvalidArgumentError(
      fmt::format("etcdserver: the name has {} bytes; the limit is {}", name.size(), kMaxNameBytes));
}

auto HasRangeOf(const authpb::Permission& wanted) {
  return [&wanted](const Permission& one) {
    return one.key == wanted.key() && one.range_end == wanted.range_end();
  };
}

absl::StatusOr<User> CopyOfUser(const State& state, std::string_view name) {
  const User* const user = state.users.Find(name);
  if (user == nullptr) return UserNotFound();
  return *user;
}

absl::StatusOr<std::vector<Permission>> CopyOfPermissions(const State& state, std::string_view name) {
  const Role* const role = state.roles.Find(name);
  if (role == nullptr) return RoleNotFound();
  return role->permissions;
}

absl::Status Enable(State& state) {
  const User* const root = state.users.Find(kRoot);
  if (root == nullptr) return RootUserMissing();
  if (!root->HasRole(kRoot)) return RootRoleMissing();
  state.enabled = true;
  return absl::OkStatus();
}

absl::Status Disable(State& state) {
  if (std::exchange(state.enabled, false)) state.disabled_at = ++state.revision;
  return absl::OkStatus();
}

absl::Status AddUser(State& state, const AuthChange& change) {
  if (change.user().empty()) return UserEmpty();
  CAIRN_RETURN_IF_ERROR(CheckNameLength(change.user()));
  if (state.users.Find(change.user()) != nullptr) return UserExists();
  ++state.revision;
  state.users.Put({.name = change.user(),
                   .password_hash = change.password_hash(),
                   .id = state.revision,
                   .password_revision = state.revision});
  return absl::OkStatus();
}

absl::Status DeleteUser(State& state, const AuthChange& change) {
  if (state.enabled && change.user() == kRoot) return InvalidManagement();
  if (state.users.Find(change.user()) == nullptr) return UserNotFound();
  ++state.revision;
  state.users.Erase(change.user());
  return absl::OkStatus();
}

absl::Status ChangePassword(State& state, const AuthChange& change) {
  CAIRN_ASSIGN_OR_RETURN(User user, CopyOfUser(state, change.user()));
  ++state.revision;
  // As in etcd, a user who was added without a password never gets one.
  if (!user.password_hash.empty()) user.password_hash = change.password_hash();
  user.password_revision = state.revision;
  state.users.Put(std::move(user));
  return absl::OkStatus();
}

absl::Status GrantRole(State& state, const AuthChange& change) {
  CAIRN_ASSIGN_OR_RETURN(User user, CopyOfUser(state, change.user()));
  if (change.role() != kRoot && state.roles.Find(change.role()) == nullptr) return RoleNotFound();
  if (user.HasRole(change.role())) return absl::OkStatus();
  ++state.revision;
  user.roles.insert(std::ranges::lower_bound(user.roles, change.role()), change.role());
  state.users.Put(std::move(user));
  return absl::OkStatus();
}

absl::Status RevokeRole(State& state, const AuthChange& change) {
  if (state.enabled && change.user() == kRoot && change.role() == kRoot) return InvalidManagement();
  CAIRN_ASSIGN_OR_RETURN(User user, CopyOfUser(state, change.user()));
  if (std::erase(user.roles, change.role()) == 0) return RoleNotGranted();
  ++state.revision;
  state.users.Put(std::move(user));
  return absl::OkStatus();
}

absl::Status AddRole(State& state, const AuthChange& change) {
  if (change.role().empty()) return RoleEmpty();
  CAIRN_RETURN_IF_ERROR(CheckNameLength(change.role()));
  if (state.roles.Find(change.role()) != nullptr) return RoleExists();
  ++state.revision;
  state.roles.Put(Role(change.role(), {}));
  return absl::OkStatus();
}

absl::Status DeleteRole(State& state, const AuthChange& change) {
  if (state.enabled && change.role() == kRoot) return InvalidManagement();
  if (state.roles.Find(change.role()) == nullptr) return RoleNotFound();
  ++state.revision;
  state.roles.Erase(change.role());
  const NameTable<User> before = state.users;
  for (const std::shared_ptr<const User>& holder : before.all()) {
    if (!holder->HasRole(change.role())) continue;
    User user = *holder;
    std::erase(user.roles, change.role());
    state.users.Put(std::move(user));
  }
  return absl::OkStatus();
}

absl::Status GrantPermission(State& state, const AuthChange& change) {
  if (!change.has_permission()) return PermissionNotGiven();
  const authpb::Permission& granted = change.permission();
  if (!GrantsAccessInEtcd(granted)) return InvalidManagement();
  CAIRN_ASSIGN_OR_RETURN(std::vector<Permission> permissions, CopyOfPermissions(state, change.role()));
  const auto same = std::ranges::find_if(permissions, HasRangeOf(granted));
  (same != permissions.end() ? *same : permissions.emplace_back()) = FromProto(granted);
  ++state.revision;
  state.roles.Put(Role(change.role(), std::move(permissions)));
  return absl::OkStatus();
}

absl::Status RevokePermission(State& state, const AuthChange& change) {
  CAIRN_ASSIGN_OR_RETURN(std::vector<Permission> permissions, CopyOfPermissions(state, change.role()));
  if (std::erase_if(permissions, HasRangeOf(change.permission())) == 0) return PermissionNotGranted();
  ++state.revision;
  state.roles.Put(Role(change.role(), std::move(permissions)));
  return absl::OkStatus();
}

absl::Status Execute(State& state, const AuthChange& change) {
  switch (change.kind()) {
    case AuthChange::ENABLE:
      return Enable(state);
    case AuthChange::DISABLE:
      return Disable(state);
    case AuthChange::ADD_USER:
      return AddUser(state, change);
    case AuthChange::DELETE_USER:
      return DeleteUser(state, change);
    case AuthChange::CHANGE_PASSWORD:
      return ChangePassword(state, change);
    case AuthChange::GRANT_ROLE:
      return GrantRole(state, change);
    case AuthChange::REVOKE_ROLE:
      return RevokeRole(state, change);
    case AuthChange::ADD_ROLE:
      return AddRole(state, change);
    case AuthChange::DELETE_ROLE:
      return DeleteRole(state, change);
    case AuthChange::GRANT_PERMISSION:
      return GrantPermission(state, change);
    case AuthChange::REVOKE_PERMISSION:
      return RevokePermission(state, change);
    default:
      return InvalidManagement();
  }
}

std::size_t BytesOf(const State& state) { return state.users.bytes() + state.roles.bytes(); }

}  // namespace

absl::StatusOr<State> StateAfter(const State& before, const AuthChange& change) {
  State after = before;
  CAIRN_RETURN_IF_ERROR(Execute(after, change));
  if (BytesOf(after) > std::max(kMaxStateBytes, BytesOf(before))) {
    return absl::ResourceExhaustedError(fmt::format(
        "etcdserver: users, roles and permissions would exceed {} bytes: delete some", kMaxStateBytes));
  }
  return after;
}

bool Restricts(const State& before, const AuthChange& change) {
  if (!before.enabled) return change.kind() == AuthChange::ENABLE;
  if (change.kind() == AuthChange::GRANT_PERMISSION) {  // A grant may replace a wider permission type.
    const Role* const role = before.roles.Find(change.role());
    return role != nullptr && std::ranges::any_of(role->permissions, HasRangeOf(change.permission()));
  }
  return change.kind() != AuthChange::ADD_USER && change.kind() != AuthChange::ADD_ROLE &&
         change.kind() != AuthChange::GRANT_ROLE;
}

bool GrantsAccessInEtcd(const authpb::Permission& permission) {
  return !permission.key().empty() &&
         !KeyRange::FromRequest(permission.key(), permission.range_end()).IsEmpty() &&
         authpb::Permission::Type_IsValid(permission.permtype());
}

Permission FromProto(const authpb::Permission& permission) {
  return {.access = static_cast<Access>(permission.permtype()),
          .key = SharedKey(permission.key()),
          .range_end = SharedKey(permission.range_end())};
}

authpb::Permission ToProto(const Permission& permission) {
  authpb::Permission message;
  message.set_permtype(static_cast<authpb::Permission::Type>(permission.access));
  message.set_key(std::string(permission.key.view()));
  message.set_range_end(std::string(permission.range_end.view()));
  return message;
}

}  // namespace cairn::kv::auth
