#include "kv/auth/merged_roles.h"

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

}  // namespace cairn::kv::auth
