#include "kv/auth/rights.h"

#include "etcd/rpc.pb.h"
#include "kv/auth/errors.h"
#include "raft/base/status.h"

namespace cairn::kv::auth {
namespace {

constexpr std::size_t kLookupsBeforeCache = 16;

Access AccessForWrite(bool prev_kv) { return prev_kv ? Access::kReadWrite : Access::kWrite; }

}  // namespace

absl::StatusOr<Rights> Rights::Of(const State& state, const Principal& principal) {
  const User* const user = state.users.Find(principal.user);
  if (!state.enabled) return Rights(state, user, true);
  if (principal.user.empty()) return UserEmpty();
  if (principal.login_revision != 0 &&
      (user == nullptr || principal.login_revision > state.revision ||
       principal.login_revision < std::max(user->password_revision, state.disabled_at))) {
    return InvalidToken();
  }
  if (user == nullptr) return PermissionDenied();
  return Rights(state, user, user->HasRole(kRoot));
}

// Going from role to role is quadratic at worst, and merging them is wasteful for one look-up beside a large
// role. So they are merged once the look-ups have cost a fraction of what merging does.
bool Rights::MaybeMergeRoles() const {
  if (++lookups_ < kLookupsBeforeCache || user_->roles.size() < 2) return false;
  if (lookups_ == kLookupsBeforeCache) {
    merged_ = state_->merged_roles.Find(user_->name);
    if (merged_ != nullptr) return true;
    for (const std::string& name : user_->roles) {
      if (const Role* const role = state_->roles.Find(name)) merge_after_ += role->permissions.size() / 8;
    }
  }
  if (lookups_ < merge_after_) return false;
  const auto merged = std::make_shared<MergedRoles>();
  for (const std::string& name : user_->roles) {
    const Role* const role = state_->roles.Find(name);
    if (role == nullptr) continue;
    merged->readable.AddAll(role->readable);
    merged->writable.AddAll(role->writable);
    merged->permissions += role->permissions.size();
  }
  merged_ = merged;
  state_->merged_roles.Add(user_->name, merged_);
  return true;
}

// Adjacent ranges of different roles join up.
std::optional<std::string_view> Rights::FirstOutside(Access access, std::string_view from) const {
  const auto first_outside = [access, &from](const auto& keys) {
    return (access == Access::kRead ? keys.readable : keys.writable).FirstOutside(from);
  };
  if (merged_ != nullptr) return first_outside(*merged_);
  for (bool advanced = true; std::exchange(advanced, false);) {
    for (const std::string& name : user_->roles) {
      if (MaybeMergeRoles()) return first_outside(*merged_);
      const Role* const role = state_->roles.Find(name);
      if (role == nullptr) continue;
      const std::optional<std::string_view> outside = first_outside(*role);
      if (!outside) return std::nullopt;
      advanced = advanced || *outside != from;
      from = *outside;
    }
  }
  return from;
}

std::optional<std::string_view> Rights::FirstDenied(Access access, std::string_view from) const {
  if (unrestricted_) return std::nullopt;
  const auto unreadable = access == Access::kWrite ? std::nullopt : FirstOutside(Access::kRead, from);
  const auto unwritable = access == Access::kRead ? std::nullopt : FirstOutside(Access::kWrite, from);
  if (unreadable && unwritable) return std::min(*unreadable, *unwritable);
  return unreadable ? unreadable : unwritable;
}

bool Rights::Has(std::string_view right) const {
  const auto key_of = [](const Permission& permission) { return permission.key.view(); };
  return unrestricted_ || std::ranges::any_of(user_->roles, [&](const std::string& name) {
           const Role* const role = state_->roles.Find(name);
           return role != nullptr &&
                  std::ranges::any_of(std::ranges::equal_range(role->permissions, right, {}, key_of),
                                      &SharedKey::empty, &Permission::range_end);
         });
}

bool Rights::Allows(Access access, const KeyRange& range) const {
  const std::optional<std::string_view> denied = FirstDenied(access, range.begin);
  if (!denied) return true;
  return *denied != range.begin && !range.Contains(*denied);
}

bool Rights::Allows(Access access, std::string_view key, std::string_view range_end) const {
  if (range_end.empty()) return FirstDenied(access, key) != key;
  return unrestricted_ || Allows(access, KeyRange::FromRequest(key, range_end));
}

bool Rights::Allows(const etcdserverpb::RangeRequest& request) const {
  return Allows(Access::kRead, request.key(), request.range_end());
}

bool Rights::Allows(const etcdserverpb::DeleteRangeRequest& request) const {
  return Allows(AccessForWrite(request.prev_kv()), request.key(), request.range_end());
}

bool Rights::AllowsPut(std::string_view key, bool prev_kv) const {
  return Allows(AccessForWrite(prev_kv), key);
}

// NOLINTBEGIN(misc-no-recursion): protobuf's parser bounds the depth.
bool Rights::Allows(const etcdserverpb::TxnRequest& request, std::vector<LeaseId>& leases) const {
  const auto allows_compare = [this](const etcdserverpb::Compare& compare) {
    return Allows(Access::kRead, compare.key(), compare.range_end());
  };
  const auto allows_op = [&](const etcdserverpb::RequestOp& op) {
    if (op.has_request_range()) return Allows(op.request_range());
    if (op.has_request_delete_range()) return Allows(op.request_delete_range());
    if (op.has_request_txn()) return Allows(op.request_txn(), leases);
    const etcdserverpb::PutRequest& put = op.request_put();
    if (put.lease() != 0) leases.emplace_back(put.lease());
    return AllowsPut(put.key(), put.prev_kv());
  };
  return std::ranges::all_of(request.compare(), allows_compare) &&
         std::ranges::all_of(request.success(), allows_op) &&
         std::ranges::all_of(request.failure(), allows_op);
}
// NOLINTEND(misc-no-recursion)

absl::StatusOr<bool> Rights::AllowsAll(Access access, Seek seek) const {
  std::string key(1, '\0');  // `denied` may point into it.
  for (std::optional<std::string_view> denied = FirstDenied(access, key); denied;) {
    CAIRN_ASSIGN_OR_RETURN(std::optional<std::string> next, seek(*denied));
    if (!next) break;
    if (*next == *denied) return false;
    key = *std::move(next);
    denied = FirstDenied(access, key);
  }
  return true;
}

}  // namespace cairn::kv::auth
