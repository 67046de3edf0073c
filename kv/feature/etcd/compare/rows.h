#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "kv/feature/etcd/compare/members.h"

// Linearizable reads of one member's state, in a form that does not depend on etcd's version. They block
// until they end or `stop` cancels them. Any thread.
namespace cairn::kv::etcd::compare {

using Rows = std::map<std::string, std::uint64_t>;  // A checksum for each name.

// Printable, and shortened if it is long.
std::string QuotedName(std::string_view name);

absl::StatusOr<std::int64_t> ReadRevision(const Connection& member, const std::stop_token& stop);
absl::StatusOr<bool> ReadAuthEnabled(const Connection& member, const std::stop_token& stop);

// The names of these rows are phrases, such as `user "bob"`.
// Only the IDs: a member asks its leader for a TTL.
absl::StatusOr<Rows> ReadLeases(const Connection& member, const std::stop_token& stop);
absl::StatusOr<Rows> ReadUsersAndRoles(const Connection& member, const std::stop_token& stop);
// The auth revision reveals a lost change of a password. REQUIRES: Membership::AllKnowAuthStatus().
absl::StatusOr<Rows> ReadAuthRevision(const Connection& member, const std::stop_token& stop);

}  // namespace cairn::kv::etcd::compare
