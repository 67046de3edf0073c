#include "tests/sim/reference_auth.h"

#include <array>

#include "kv/auth/errors.h"
#include "raft/base/assert.h"

namespace cairn::sim {
namespace {

using kv::v1::AuthChange;

constexpr std::array<const char*, 5> kPermissionBounds = {"k", "k04", "k08", "k12", "l"};

AuthChange ChangeFor(AuthChange::Kind kind, const std::string& name) {
  AuthChange change;
  change.set_kind(kind);
  change.set_user(name);
  change.set_role(name);
  return change;
}

}  // namespace

std::string ReferenceAuth::UserName(std::uint64_t number) {
  constexpr std::array<const char*, kUsers + 1> kNames = {"root", "first", "second"};
  return kNames[number % kNames.size()];
}

AuthChange ReferenceAuth::NextChange(Rng& rng) const {
  for (std::uint64_t number = 0; number <= kUsers; ++number) {
    const std::string name = UserName(number);
    if (!Has(name)) return ChangeFor(AuthChange::ADD_USER, name);
    if (!roles_.contains(name)) return ChangeFor(AuthChange::ADD_ROLE, name);
    if (!users_.at(name).has_role) return ChangeFor(AuthChange::GRANT_ROLE, name);
  }
  if (!enabled_) return ChangeFor(AuthChange::ENABLE, "");
  if (rng.Chance(1, 40)) return ChangeFor(AuthChange::DISABLE, "");
  const std::string name = UserName(1 + rng.Below(kUsers));
  if (rng.Chance(1, 8)) return ChangeFor(AuthChange::CHANGE_PASSWORD, name);
  AuthChange change =
      ChangeFor(rng.Chance(1, 8) ? AuthChange::REVOKE_PERMISSION : AuthChange::GRANT_PERMISSION, name);
  const std::uint64_t range = rng.Below(kPermissionBounds.size() - 1);
  change.mutable_permission()->set_key(kPermissionBounds[range]);
  change.mutable_permission()->set_range_end(kPermissionBounds[range + 1]);
  change.mutable_permission()->set_permtype(
      static_cast<authpb::Permission::Type>(rng.Chance(1, 3) ? rng.Below(2) : 2));
  return change;
}

absl::Status ReferenceAuth::Apply(const AuthChange& change) {
  const std::string& name = change.user();
  switch (change.kind()) {
    case AuthChange::ENABLE:
      enabled_ = true;
      return absl::OkStatus();
    case AuthChange::DISABLE:
      if (!std::exchange(enabled_, false)) return absl::OkStatus();
      for (auto& user : users_) user.second.tokens_from = revision_ + 1;
      break;
    case AuthChange::ADD_USER:
      if (!users_.emplace(name, User{.tokens_from = revision_ + 1}).second) return kv::auth::UserExists();
      break;
    case AuthChange::ADD_ROLE:
      if (!roles_.try_emplace(name).second) return kv::auth::RoleExists();
      break;
    case AuthChange::GRANT_ROLE:
      if (std::exchange(users_.at(name).has_role, true)) return absl::OkStatus();
      break;
    case AuthChange::CHANGE_PASSWORD:
      users_.at(name).tokens_from = revision_ + 1;
      break;
    case AuthChange::GRANT_PERMISSION:
      roles_.at(name)[change.permission().key()] = change.permission();
      break;
    default:
      CAIRN_ASSERT(change.kind() == AuthChange::REVOKE_PERMISSION, "{}", change.ShortDebugString());
      if (roles_.at(name).erase(change.permission().key()) == 0) return kv::auth::PermissionNotGranted();
  }
  ++revision_;
  return absl::OkStatus();
}

absl::Status ReferenceAuth::Identify(const kv::Principal& principal) const {
  if (principal.user.empty()) return kv::auth::UserEmpty();
  const bool outdated =
      principal.login_revision != 0 && principal.login_revision < users_.at(principal.user).tokens_from;
  return outdated ? kv::auth::InvalidToken() : absl::OkStatus();
}

bool ReferenceAuth::IsPermitted(const std::string& user, authpb::Permission::Type type,
                                const std::string& key, const std::string& range_end) const {
  const auto& permissions = roles_.at(user);
  for (std::size_t i = 0; i + 1 < kPermissionBounds.size(); ++i) {
    const bool touched =
        key < kPermissionBounds[i + 1] && (key >= kPermissionBounds[i] || range_end > kPermissionBounds[i]);
    if (!touched) continue;
    const auto found = permissions.find(kPermissionBounds[i]);
    if (found == permissions.end()) return false;
    if (found->second.permtype() != type && found->second.permtype() != authpb::Permission::READWRITE)
      return false;
  }
  return true;
}

}  // namespace cairn::sim
