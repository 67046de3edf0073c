#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/model/range.h"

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

inline constexpr std::string_view kRoot = "root";  // The name of both the user and the role.

// In place of a hash: no password matches, but the user can be given one.
inline constexpr std::string_view kLockedPassword = "!";

enum class Access : std::uint8_t { kRead = 0, kWrite = 1, kReadWrite = 2 };  // As authpb.Permission.Type.

// A permission's keys are shared with the intervals, the merged roles and later versions of the role.
struct Permission {
  Access access = Access::kRead;
  SharedKey key;
  SharedKey range_end;
};

struct Role {
  Role(std::string the_name, std::vector<Permission> the_permissions);
  [[nodiscard]] std::size_t bytes() const;

  std::string name;
  std::vector<Permission> permissions;  // Sorted by key.
  KeyIntervals readable;
  KeyIntervals writable;
};

struct User {
  [[nodiscard]] bool HasRole(std::string_view role) const { return std::ranges::binary_search(roles, role); }
  [[nodiscard]] std::size_t bytes() const;

  std::string name;
  std::string password_hash = {};       // bcrypt. Empty: the user can only be identified by certificate.
  std::vector<std::string> roles = {};  // Sorted.
  // Distinguishes users that reuse a name. Unique, not 0, and not above the auth revision.
  std::uint64_t id = 0;
  std::uint64_t password_revision = 0;  // Tokens of earlier auth revisions are invalid.
};

// Users or roles, sorted by name. A copy shares the entries.
template <typename Entry>
class NameTable {
 public:
  [[nodiscard]] const std::vector<std::shared_ptr<const Entry>>& all() const { return entries_; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }  // An estimate that is equal on all members.

  [[nodiscard]] const Entry* Find(std::string_view name) const {
    const auto found = LowerBound(name);
    return found != entries_.end() && (*found)->name == name ? found->get() : nullptr;
  }

  void Put(Entry entry) {
    const auto position = entries_.begin() + (LowerBound(entry.name) - entries_.begin());
    auto shared = std::make_shared<const Entry>(std::move(entry));
    bytes_ += shared->bytes();
    if (position != entries_.end() && (*position)->name == shared->name) {
      bytes_ -= std::exchange(*position, std::move(shared))->bytes();
    } else {
      entries_.insert(position, std::move(shared));
    }
  }

  // REQUIRES: Find(name).
  void Erase(std::string_view name) {
    const auto position = LowerBound(name);
    bytes_ -= (*position)->bytes();
    entries_.erase(position);
  }

 private:
  [[nodiscard]] auto LowerBound(std::string_view name) const {
    return std::ranges::lower_bound(entries_, name, {},
                                    [](const auto& entry) { return std::string_view(entry->name); });
  }

  std::vector<std::shared_ptr<const Entry>> entries_;
  std::size_t bytes_ = 0;
};

// The replicated users and roles as of one log entry. Immutable once published.
struct State {
  bool enabled = false;
  std::uint64_t revision = 1;     // The auth revision, counted as in etcd.
  std::uint64_t disabled_at = 0;  // Tokens of earlier auth revisions are invalid.
  NameTable<User> users = {};
  NameTable<Role> roles = {};
  mutable MergedRolesCache merged_roles = {};
};

}  // namespace cairn::kv::auth
