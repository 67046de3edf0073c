#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <string_view>

#include "kv/auth/state.h"
#include "kv/model/cluster_version.h"
#include "kv/store/ordered_kv.h"

namespace cairn::kv::schema {

// The rows of the `meta` family that store format 5 adds: the cluster version, and "auth/settings",
// "auth/user/<name>" and "auth/role/<name>" (proto/cairn/auth_state.proto).
inline constexpr std::string_view kClusterVersionRow = "cluster-version";  // Absent at version 1.
inline constexpr std::string_view kAuthRowPrefix = "auth/";

// Also raises the format, so that a binary without auth rejects the store. REQUIRES: `version` > 1.
void PutClusterVersion(ClusterVersion version, WriteBatch& batch);
// Returns FailedPrecondition for a version that this binary does not support.
absl::StatusOr<ClusterVersion> ReadClusterVersion(OrderedKv& kv);

// Writes the rows in which `after` differs from `before`, and returns the difference of their HashOfAuth().
// REQUIRES: the store has, or the batch sets, kClusterVersionWithAuth.
std::uint64_t PutAuth(const auth::State& before, const auth::State& after, WriteBatch& batch);
absl::StatusOr<auth::State> ReadAuth(OrderedKv& kv);
struct AuthRow {
  [[nodiscard]] std::uint64_t hash() const;

  std::string key;
  std::string value;
};
std::vector<AuthRow> EncodeAuthRows(const auth::State& state);
// Adds one row to `state`. False if it is malformed.
bool DecodeAuthRow(std::string_view key, const std::string& value, auth::State& state);

// For the state digest. 0 for a state that was never changed.
std::uint64_t HashOfAuth(const auth::State& state);

}  // namespace cairn::kv::schema
