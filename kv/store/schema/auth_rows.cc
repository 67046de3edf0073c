#include "kv/store/schema/auth_rows.h"

#include <fmt/format.h>

#include <string>

#include "kv/auth/change.h"
#include "kv/store/schema/schema.h"
#include "raft/base/checksum.h"
#include "raft/base/status.h"

namespace cairn::kv::schema {
namespace {

constexpr std::string_view kAuthSettingsRow = "auth/settings";
constexpr std::string_view kUserRowPrefix = "auth/user/";
constexpr std::string_view kRoleRowPrefix = "auth/role/";
constexpr std::string_view kAfterAuthRows = "auth0";

AuthRow AuthRowOf(const auth::State& state) {
  v1::StoredAuthSettings stored;
  stored.set_enabled(state.enabled);
  stored.set_revision(state.revision);
  stored.set_disabled_at(state.disabled_at);
  return {std::string(kAuthSettingsRow), stored.SerializeAsString()};
}

AuthRow AuthRowOf(const auth::User& user) {
  v1::StoredUser stored;
  stored.set_password_hash(user.password_hash);
  for (const std::string& role : user.roles) stored.add_roles(role);
  stored.set_id(user.id);
  stored.set_password_revision(user.password_revision);
  return {std::string(kUserRowPrefix) + user.name, stored.SerializeAsString()};
}

// Concatenated messages encode their merger, so a large role is never held as a message too.
AuthRow AuthRowOf(const auth::Role& role) {
  AuthRow row{std::string(kRoleRowPrefix) + role.name, {}};
  row.value.reserve(role.bytes());
  v1::StoredRole stored;
  authpb::Permission& only = *stored.add_permissions();
  for (const auth::Permission& permission : role.permissions) {
    only = auth::ToProto(permission);
    stored.AppendToString(&row.value);
  }
  return row;
}

// The difference of two states, as a hash and, if there is a batch, as writes.
class AuthDifference {
 public:
  AuthDifference(const auth::State& before, const auth::State& after, WriteBatch* batch) : batch_(batch) {
    hash_ -= AuthRowOf(before).hash();
    Add(AuthRowOf(after));
    Compare(before.users.all(), after.users.all());
    Compare(before.roles.all(), after.roles.all());
  }
  [[nodiscard]] std::uint64_t hash() const { return hash_; }

 private:
  template <typename Entries>
  void Compare(const Entries& before, const Entries& after) {
    auto old = before.begin();
    for (const auto& entry : after) {
      while (old != before.end() && *old != entry && (*old)->name <= entry->name) Remove(AuthRowOf(**old++));
      if (old != before.end() && *old == entry) {
        ++old;
      } else {
        Add(AuthRowOf(*entry));
      }
    }
    while (old != before.end()) Remove(AuthRowOf(**old++));
  }

  void Add(const AuthRow& row) {
    hash_ += row.hash();
    if (batch_ != nullptr) batch_->Put(Family::kMeta, row.key, row.value);
  }

  void Remove(const AuthRow& row) {
    hash_ -= row.hash();
    if (batch_ != nullptr) batch_->Delete(Family::kMeta, row.key);
  }

  WriteBatch* batch_;
  std::uint64_t hash_ = 0;
};

}  // namespace

std::uint64_t AuthRow::hash() const { return Checksum(value, Checksum(key)); }

std::vector<AuthRow> EncodeAuthRows(const auth::State& state) {
  std::vector<AuthRow> rows = {AuthRowOf(state)};
  for (const auto& user : state.users.all()) rows.push_back(AuthRowOf(*user));
  for (const auto& role : state.roles.all()) rows.push_back(AuthRowOf(*role));
  return rows;
}

bool DecodeAuthRow(std::string_view key, const std::string& value, auth::State& state) {
  if (v1::StoredUser user; key.starts_with(kUserRowPrefix) && user.ParseFromString(value)) {
    state.users.Put({.name = std::string(key.substr(kUserRowPrefix.size())),
                     .password_hash = user.password_hash(),
                     .roles = {user.roles().begin(), user.roles().end()},
                     .id = user.id(),
                     .password_revision = user.password_revision()});
    return true;
  }
  if (v1::StoredRole role; key.starts_with(kRoleRowPrefix) && role.ParseFromString(value)) {
    std::vector<auth::Permission> permissions;
    for (const authpb::Permission& permission : role.permissions()) {
      if (!authpb::Permission::Type_IsValid(permission.permtype())) return false;
      permissions.push_back(auth::FromProto(permission));
    }
    state.roles.Put(auth::Role(std::string(key.substr(kRoleRowPrefix.size())), std::move(permissions)));
    return true;
  }
  v1::StoredAuthSettings settings;
  if (key != kAuthSettingsRow || !settings.ParseFromString(value) || settings.revision() == 0) return false;
  state.enabled = settings.enabled();
  state.revision = settings.revision();
  state.disabled_at = settings.disabled_at();
  return true;
}

void PutClusterVersion(ClusterVersion version, WriteBatch& batch) {
  batch.Put(Family::kMeta, kClusterVersionRow, EncodeRevision(Revision{version}));
  batch.Put(Family::kMeta, kFormatRow,
            EncodeRevision(
                Revision{version >= kClusterVersionWithSizes ? kFormatWithPackedRows : kFormatWithAuth}));
}

absl::StatusOr<ClusterVersion> ReadClusterVersion(OrderedKv& kv) {
  CAIRN_ASSIGN_OR_RETURN(const Revision version,
                         ReadMeta(kv, kClusterVersionRow, DecodeRevision, Revision{kFirstClusterVersion}));
  if (version.value() > kSupportedClusterVersion) {
    return absl::FailedPreconditionError(
        fmt::format("the store has cluster version {} and this program supports {}: start a newer one",
                    version, kSupportedClusterVersion));
  }
  return static_cast<ClusterVersion>(version.value());
}

std::uint64_t PutAuth(const auth::State& before, const auth::State& after, WriteBatch& batch) {
  return AuthDifference(before, after, &batch).hash();
}

std::uint64_t HashOfAuth(const auth::State& state) { return AuthDifference({}, state, nullptr).hash(); }

absl::StatusOr<auth::State> ReadAuth(OrderedKv& kv) {
  auth::State state;
  const auto cursor = kv.NewCursor(
      Family::kMeta, {.lower = std::string(kAuthRowPrefix), .upper = std::string(kAfterAuthRows)});
  for (cursor->Seek(kAuthRowPrefix); cursor->Valid(); cursor->Next()) {
    if (!DecodeAuthRow(cursor->key(), std::string(cursor->value()), state)) {
      return absl::DataLossError("store: a row of the users and roles cannot be decoded");
    }
  }
  CAIRN_RETURN_IF_ERROR(cursor->status());
  return state;
}

}  // namespace cairn::kv::schema
