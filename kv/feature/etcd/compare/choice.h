#pragma once

#include <string>
#include <string_view>

#include "kv/feature/etcd/compare/comparison.h"

// Decisions about a finished comparison. Pure functions.
namespace cairn::kv::etcd::compare {

// Whether a takeover may read from any of the given endpoints. `trusted` is --trust-etcd-member, or empty.
// FailedPrecondition says what to change; Unavailable may pass on a retry.
absl::Status CheckFollowable(const EtcdMemberList& cluster, const Comparison& result,
                             std::string_view trusted);

// Fails if the given endpoints hide from a takeover that it must not send AuthStatus (kFirstWithAuthStatus).
absl::Status CheckVersionsFollowable(const EtcdMemberList& cluster);

// The flags with which a takeover gets each group's data, or only the majority's if there is one.
std::string DescribeChoices(const EtcdMemberList& cluster, const Comparison& result);

}  // namespace cairn::kv::etcd::compare
