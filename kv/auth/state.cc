#include "kv/auth/state.h"

#include <utility>

namespace cairn::kv::auth {

MergedRolesCache& MergedRolesCache::operator=(const MergedRolesCache& other) noexcept {
  if (this == &other) return *this;
  const std::scoped_lock lock(mu_);
  by_user_.clear();
  permissions_ = 0;
  return *this;
}

std::shared_ptr<const MergedRoles> MergedRolesCache::Find(const std::string& user) const {
  const std::scoped_lock lock(mu_);
  const auto found = by_user_.find(user);
  return found == by_user_.end() ? nullptr : found->second;
}

void MergedRolesCache::Add(const std::string& user, std::shared_ptr<const MergedRoles> merged) {
  const std::scoped_lock lock(mu_);
  if (by_user_.contains(user)) return;
  permissions_ += merged->permissions + 1;
  while (permissions_ > kMaxPermissions && !by_user_.empty())
    permissions_ -= by_user_.extract(by_user_.begin()).mapped()->permissions + 1;
  by_user_.emplace(user, std::move(merged));
}

namespace {

constexpr std::size_t kEntryOverhead = 256;
constexpr std::size_t kItemOverhead = 64;

}  // namespace

Role::Role(std::string the_name, std::vector<Permission> the_permissions)
    : name(std::move(the_name)), permissions(std::move(the_permissions)) {
  std::ranges::stable_sort(permissions, {}, &Permission::key);
  for (const Permission& permission : permissions) {
    if (permission.access != Access::kWrite) readable.Add(permission.key, permission.range_end);
    if (permission.access != Access::kRead) writable.Add(permission.key, permission.range_end);
  }
}

std::size_t Role::bytes() const {
  std::size_t sum = kEntryOverhead + name.size();
  for (const Permission& one : permissions) sum += kItemOverhead + one.key.size() + one.range_end.size();
  return sum;
}

std::size_t User::bytes() const {
  std::size_t sum = kEntryOverhead + name.size();
  for (const std::string& role : roles) sum += kItemOverhead + role.size();
  return sum;
}

}  // namespace cairn::kv::auth
