#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "kv/model/key_intervals.h"

namespace cairn::kv::auth {

// The union of the permissions of one user's roles.
struct MergedRoles {
  KeyIntervals readable;
  KeyIntervals writable;
  std::size_t permissions = 0;
};

// Caches MergedRoles by user name for one State. A copy belongs to the next state and is empty. Thread-safe.
class MergedRolesCache {
 public:
  MergedRolesCache() = default;
  MergedRolesCache(const MergedRolesCache& /*other*/) noexcept {}
  MergedRolesCache& operator=(const MergedRolesCache& other) noexcept;

  [[nodiscard]] std::shared_ptr<const MergedRoles> Find(const std::string& user) const;
  void Add(const std::string& user, std::shared_ptr<const MergedRoles> merged);

 private:
  // Users share roles, so all unions together could be far larger than the state.
  static constexpr std::size_t kMaxPermissions = 100'000;

  mutable std::mutex mu_;
  std::map<std::string, std::shared_ptr<const MergedRoles>> by_user_;
  std::size_t permissions_ = 0;
};

}  // namespace cairn::kv::auth
