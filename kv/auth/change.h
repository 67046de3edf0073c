#pragma once

#include <absl/status/statusor.h>

#include <cstddef>

#include "cairn/auth_state.pb.h"
#include "kv/auth/state.h"

namespace cairn::kv::auth {

// Limits of the auth state. They decide apply results, so changing one needs a new cluster version.
inline constexpr std::size_t kMaxNameBytes = 1024;
inline constexpr std::size_t kMaxStateBytes = std::size_t{32} << 20;

// The state after `change`, or etcd's error for it. Deterministic.
absl::StatusOr<State> StateAfter(const State& before, const v1::AuthChange& change);

// Whether `change` can take access away in `before`.
bool Restricts(const State& before, const v1::AuthChange& change);

// Older etcd versions store permissions with an empty key, an empty range or an unknown type, which allow
// nothing there.
bool GrantsAccessInEtcd(const authpb::Permission& permission);

Permission FromProto(const authpb::Permission& permission);  // REQUIRES: its type is valid.
authpb::Permission ToProto(const Permission& permission);

}  // namespace cairn::kv::auth
