#include "kv/feature/etcd/takeover/auth_mirror.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "cairn/command.pb.h"
#include "kv/auth/change.h"
#include "kv/auth/errors.h"
#include "kv/feature/etcd/format/etcd_auth.h"
#include "kv/model/errors.h"
#include "kv/model/monotonic_time.h"
#include "kv/store/schema/auth_rows.h"
#include "raft/base/assert.h"
#include "raft/base/checksum.h"

namespace cairn::kv::etcd::takeover {
namespace {

// A user or role that is deleted after it was listed.
absl::Status ConflictIfDeleted(const absl::Status& status) {
  return IsError(status, client::ServerError::kUserNotFound) ||
                 IsError(status, client::ServerError::kRoleNotFound)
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
  if (IsError(login, client::ServerError::kAuthNotEnabled)) return false;
  if (login.ok() || IsError(login, client::ServerError::kLoginFailed)) return true;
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

namespace {

// Members race to copy the same change.
absl::Status RetryConflicts(absl::FunctionRef<absl::Status()> attempt) {
  absl::Status status = attempt();
  for (int retry = 0; retry < 4 && status == errors::FollowConflict(); ++retry) status = attempt();
  return status;
}

// `listed`, with what the API does not show taken from `copy`.
auth::State MergeListed(const auth::State& copy, const auth::State& listed) {
  auth::State next{.enabled = listed.enabled,
                   .revision = copy.revision,
                   .disabled_at = copy.disabled_at,
                   .roles = listed.roles};
  for (const auto& each : listed.users.all()) {
    const auth::User* const known = copy.users.Find(each->name);
    auth::User user = known != nullptr ? *known : *each;
    user.roles = each->roles;
    if (known == nullptr) {
      user.password_hash = auth::kLockedPassword;
      user.id = ++next.revision;
      user.password_revision = std::max(user.id, listed.revision);
    }
    next.users.Put(std::move(user));
  }
  next.revision = std::max({next.revision, copy.revision + 1, listed.revision});
  if (copy.enabled && !next.enabled) next.disabled_at = next.revision;
  return next;
}

}  // namespace

absl::Status AuthMirror::Sync() {
  {
    const absl::MutexLock lock(&mu_);
    const std::uint64_t wanted = started_rounds_ + 1;  // A running round may have read too early.
    const auto ready = [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
      return finished_rounds_ >= wanted || finished_rounds_ == started_rounds_;
    };
    mu_.Await(absl::Condition(&ready));
    if (finished_rounds_ >= wanted) return last_round_;
    ++started_rounds_;
  }
  absl::Status status = RetryConflicts([this] { return SyncOnce(); });
  if (auth::IsDenial(status) || IsError(status, client::ServerError::kLoginFailed))
    EnableAuth().IgnoreError();
  const absl::MutexLock lock(&mu_);
  ++finished_rounds_;
  last_round_ = status;
  return status;
}

// etcd has enabled auth and rejects this member, whose copy of the keys must not stay open to everybody.
absl::Status AuthMirror::EnableAuth() {
  const std::shared_ptr<const auth::State> copy = local_.database().auth();
  if (copy->enabled) return absl::OkStatus();
  auth::State next = *copy;
  next.enabled = true;
  ++next.revision;
  return Replace(*copy, next, local_.state().version);
}

absl::Status AuthMirror::SyncIfCheap() {
  return has_status_ && local_.database().auth()->enabled ? Sync() : absl::OkStatus();
}

absl::Status AuthMirror::SyncFully() {
  probe_wanted_ = true;
  return Sync();
}

// AuthStatus goes through etcd's log, where it crashes the 3.4 members of a cluster that is being upgraded.
// So it is never sent once such a member was seen.
absl::StatusOr<pb::AuthStatusResponse> AuthMirror::ReadAuthStatus() {
  if (!versions_checked_) {
    CAIRN_RETURN_IF_ERROR(source_.Header().status());
    const auto check = [this](std::size_t endpoint) {
      const auto member = source_.Read(&pb::Maintenance::Stub::Status, pb::StatusRequest(), endpoint);
      if (member.ok() && member->version().starts_with("3.4.")) has_status_ = false;
      return absl::OkStatus();
    };
    CAIRN_RETURN_IF_ERROR(CallConcurrently(source_.connection().settings().endpoints.size(), check));
    versions_checked_ = true;
  }
  if (!has_status_) return absl::UnimplementedError("etcd 3.4 has no AuthStatus");
  return source_.Read(&pb::Auth::Stub::AuthStatus, pb::AuthStatusRequest());
}

absl::Status AuthMirror::SyncOnce() {
  const std::shared_ptr<const auth::State> copy = local_.database().auth();
  const absl::StatusOr<pb::AuthStatusResponse> status = ReadAuthStatus();
  if (!absl::IsUnimplemented(status.status())) CAIRN_RETURN_IF_ERROR(status.status());
  has_status_ = status.ok();
  if (status.ok() && status->enabled() == copy->enabled &&
      status->authrevision() == synced_source_revision_ && copy->revision == synced_local_revision_) {
    return absl::OkStatus();
  }
  CAIRN_ASSIGN_OR_RETURN(auth::State listed, ListUsersAndRoles(source_));
  listed.revision = status.ok() ? status->authrevision() : 0;
  CAIRN_ASSIGN_OR_RETURN(listed.enabled,
                         status.ok() ? status->enabled() : IsEnabledWithoutStatus(*copy, listed));
  if (FingerprintOf(listed) != FingerprintOf(*copy))
    CAIRN_RETURN_IF_ERROR(Replace(*copy, MergeListed(*copy, listed), local_.state().version));
  synced_local_revision_ = copy->revision;  // After a change, the next round lists again.
  if (passwords_revision_ == 0) passwords_revision_ = listed.revision;
  synced_source_revision_ = listed.revision;
  return absl::OkStatus();
}

absl::StatusOr<bool> AuthMirror::IsEnabledWithoutStatus(const auth::State& copy, const auth::State& listed) {
  if (listed.users.Find(auth::kRoot) == nullptr) return false;
  // Staying enabled for too long grants nothing, and keeps warnings out of etcd's log.
  if (!probe_wanted_.exchange(false) && copy.enabled && MonotonicNow() < next_probe_) return true;
  next_probe_ = {};
  CAIRN_ASSIGN_OR_RETURN(const bool enabled, ProbeAuthEnabled(source_));
  if (enabled) next_probe_ = MonotonicNow() + absl::Seconds(30);
  return enabled;
}

absl::Status AuthMirror::Confirm(const std::string& user) {
  if (!source_.has_credentials()) return absl::OkStatus();  // etcd treats this member as anonymous too.
  if (has_status_) return Sync();
  // Without an auth revision, Sync() lists every user and role.
  const std::shared_ptr<const auth::State> copy = local_.database().auth();
  if (copy->enabled) return HasSameRights(source_, *copy, user).value_or(false) ? absl::OkStatus() : Sync();
  if (copy->users.Find(auth::kRoot) != nullptr)
    return ProbeAuthEnabled(source_).value_or(true) ? Sync() : absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const auto listed,
                         source_.Read(&pb::Auth::Stub::UserList, pb::AuthUserListRequest()));
  return std::count(listed.users().begin(), listed.users().end(), auth::kRoot) > 0 ? Sync()
                                                                                   : absl::OkStatus();
}

absl::StatusOr<auth::State> AuthMirror::CopyPasswords(Snapshot& snapshot, std::uint64_t version) {
  CAIRN_ASSIGN_OR_RETURN(auth::State stored, ReadAuthBuckets(snapshot));
  CAIRN_RETURN_IF_ERROR(RetryConflicts([&] {
    const std::shared_ptr<const auth::State> copy = local_.database().auth();
    if (copy->revision == 1 && stored.revision > 1) return Replace(*copy, stored, version);
    // etcd 3.4's members hash with different salts, so another hash alone does not mean another password.
    const bool same_passwords =
        stored.revision == (has_status_ ? passwords_revision_.load() : copy->revision);
    auth::State next = *copy;
    for (const auto& each : stored.users.all()) {
      const auth::User* const known = copy->users.Find(each->name);
      if (known == nullptr || known->password_hash == each->password_hash) continue;
      next.revision = std::max(copy->revision + 1, stored.revision);
      auth::User user = *known;
      if (user.password_hash != auth::kLockedPassword && !same_passwords)
        user.password_revision = next.revision;
      user.password_hash = each->password_hash;
      next.users.Put(std::move(user));
    }
    return next.revision == copy->revision ? absl::OkStatus() : Replace(*copy, next, version);
  }));
  passwords_revision_ = stored.revision;
  return stored;
}

absl::Status AuthMirror::ForgetPassword(const std::string& name, std::uint64_t version) {
  return RetryConflicts([&] {
    const std::shared_ptr<const auth::State> copy = local_.database().auth();
    const auth::User* const known = copy->users.Find(name);
    if (known == nullptr) return absl::OkStatus();
    auth::State next = *copy;
    auth::User user = *known;
    user.password_hash = auth::kLockedPassword;
    user.password_revision = ++next.revision;
    next.users.Put(std::move(user));
    return Replace(*copy, next, version);
  });
}

absl::Status AuthMirror::Replace(const auth::State& copy, const auth::State& next, std::uint64_t version) {
  CAIRN_ASSERT(next.revision != copy.revision, "users change without a new auth revision: {}", copy.revision);
  v1::SourceAuth command;
  command.set_state_version(version);
  command.set_after(copy.revision);
  for (schema::AuthRow& row : schema::EncodeAuthRows(next)) {
    v1::SourceAuth::Row& added = *command.add_rows();
    added.set_key(std::move(row.key));
    added.set_value(std::move(row.value));
  }
  return local_.Propose(CommandKind::kSourceAuth, command.SerializeAsString());
}

}  // namespace cairn::kv::etcd::takeover
