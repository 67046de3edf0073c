#pragma once

#include <absl/status/statusor.h>

#include <memory>

#include "kv/membership/member_changes.h"
#include "kv/node/node_auth.h"
#include "kv/node/parts/part.h"

namespace cairn::kv::node {

// The factories of the core's parts. The arguments must outlive the part.

// The periodic jobs that propose entries: publication, lease expiry, promotions, digests.
std::unique_ptr<Part> MakeJobs(const PartContext& member, NodeAuth& auth, MemberChanges& member_changes);
// Those that keep the store within its disk and its quota.
std::unique_ptr<Part> MakeSpaceJobs(const PartContext& member, std::chrono::steady_clock::time_point now);
// Drives kv/supervisor: the survey, degradation, leadership transfers and self-management.
absl::StatusOr<std::unique_ptr<Part>> MakeSupervision(PartContext& member, MemberChanges& member_changes);
// With --root-password-file, keeps clients out until it has enabled authentication.
absl::StatusOr<std::unique_ptr<Part>> MakeRootPassword(const PartContext& member);
// Keeps the certificates of other hosts off a peer port that shares its CA with the clients.
absl::StatusOr<std::unique_ptr<Part>> MakePeerAdmission(const PartContext& member);
// Keeps the times of revisions right on a member whose clock is wrong, and reports that clock.
std::unique_ptr<Part> MakeClockComparison(const PartContext& member);
std::unique_ptr<Part> MakeTracing(const PartContext& member);
}  // namespace cairn::kv::node
