#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "kv/auth/state.h"
#include "kv/etcd/takeover/source.h"

// Reads etcd's users and roles through its API, which does not reveal password hashes. Blocks; any thread.
namespace cairn::kv::etcd::takeover {

// Lists users and roles; only their names, grants and permissions are set.
absl::StatusOr<auth::State> ListUsersAndRoles(Source& source);
// For etcd 3.4, which has no AuthStatus. If auth is enabled, etcd logs a failed login.
absl::StatusOr<bool> ProbeAuthEnabled(Source& source);
// Whether the user has the same rights in etcd as in `copy`.
absl::StatusOr<bool> HasSameRights(Source& source, const auth::State& copy, const std::string& name);

// Covers what the API reveals: whether auth is enabled, the users' roles, and the roles' permissions.
std::uint64_t FingerprintOf(const auth::State& state, std::uint64_t seed = 0);

}  // namespace cairn::kv::etcd::takeover
