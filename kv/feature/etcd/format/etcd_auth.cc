#include "kv/feature/etcd/format/etcd_auth.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "etcd/auth.pb.h"
#include "kv/auth/change.h"
#include "raft/base/byte_order.h"
#include "raft/base/status.h"

namespace cairn::kv::etcd {
namespace {

bool ImportAuthSetting(std::string_view key, std::string_view value, auth::State& state) {
  if (key == kAuthEnabledRow) {
    state.enabled = value == "\1";
    return value.size() == 1 && FromBigEndian(value) <= 1;
  }
  state.revision = std::max(state.revision, FromBigEndian(value));
  // An unknown row may be a damaged kAuthEnabledRow, and must not turn auth off.
  return key == kAuthRevisionRow && value.size() == 8;
}

// An empty hash means "never has a password" here, and "has none at present" in etcd.
std::string PasswordHashOf(const authpb::User& user) {
  if (user.options().no_password()) return "";
  return user.password().empty() ? std::string(auth::kLockedPassword) : user.password();
}

bool ImportUser(std::string_view name, std::string_view value, auth::State& state) {
  authpb::User stored;
  if (!stored.ParseFromString(std::string(value)) || stored.name() != name) return false;
  const std::uint64_t id = state.users.all().size() + 1;
  state.revision = std::max(state.revision, id);
  // etcd accepts only tokens of its current auth revision, so older ones must not become valid again.
  auth::User user{.name = stored.name(),
                  .password_hash = PasswordHashOf(stored),
                  .roles = {stored.roles().begin(), stored.roles().end()},
                  .id = id,
                  .password_revision = state.revision};
  std::ranges::sort(user.roles);
  state.users.Put(std::move(user));
  return true;
}

bool ImportRole(std::string_view name, std::string_view value, auth::State& state) {
  authpb::Role stored;
  if (!stored.ParseFromString(std::string(value)) || stored.name() != name) return false;
  std::vector<auth::Permission> permissions;
  for (const authpb::Permission& permission : stored.keypermission()) {
    // In etcd, an empty key or unknown type allows nothing. Here an empty key would be the lowest key.
    if (!permission.key().empty() && authpb::Permission::Type_IsValid(permission.permtype()))
      permissions.push_back(auth::FromProto(permission));
  }
  state.roles.Put(auth::Role(stored.name(), std::move(permissions)));
  return true;
}

}  // namespace

absl::StatusOr<auth::State> ReadAuthBuckets(Snapshot& source) {
  auth::State state;
  const auto read = [&](std::string_view bucket, auto take) {
    return source.file().Scan(bucket, [&](std::string_view key, std::string_view value) {
      return take(key, value, state) ? absl::OkStatus() : source.InvalidRow(bucket, key);
    });
  };
  CAIRN_RETURN_IF_ERROR(read(kAuthBucket, ImportAuthSetting));
  CAIRN_RETURN_IF_ERROR(read(kUsersBucket, ImportUser));
  CAIRN_RETURN_IF_ERROR(read(kRolesBucket, ImportRole));
  return state;
}

absl::Status WriteAuthBuckets(const auth::State& state, bolt::BucketWriter& out) {
  CAIRN_RETURN_IF_ERROR(out.Put(kAuthEnabledRow, std::string(1, state.enabled ? '\1' : '\0')));
  CAIRN_RETURN_IF_ERROR(out.Put(kAuthRevisionRow, BigEndian64(state.revision)));
  CAIRN_RETURN_IF_ERROR(out.EndBucket(kAuthBucket));

  for (const auto& user : state.users.all()) {
    authpb::User stored;
    stored.set_name(user->name);
    if (user->password_hash != auth::kLockedPassword) stored.set_password(user->password_hash);
    stored.mutable_options()->set_no_password(user->password_hash.empty());
    for (const std::string& role : user->roles) stored.add_roles(role);
    CAIRN_RETURN_IF_ERROR(out.Put(user->name, stored.SerializeAsString()));
  }
  CAIRN_RETURN_IF_ERROR(out.EndBucket(kUsersBucket));

  for (const auto& role : state.roles.all()) {
    authpb::Role stored;
    stored.set_name(role->name);
    for (const auth::Permission& permission : role->permissions)
      *stored.add_keypermission() = auth::ToProto(permission);
    CAIRN_RETURN_IF_ERROR(out.Put(role->name, stored.SerializeAsString()));
  }
  return out.EndBucket(kRolesBucket);
}

}  // namespace cairn::kv::etcd
