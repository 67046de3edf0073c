#pragma once

#include <absl/status/status.h>

#include <array>
#include <cstdint>
#include <span>
#include <string_view>

#include "kv/api/access/access_table.h"
#include "kv/model/follow.h"

// What each RPC, HTTP route and background job does during a takeover from etcd. Anything without a row in
// phase_table.cc is rejected until the takeover is complete.
namespace cairn::kv::api {

// The cluster's FollowPhase, as it applies to one member. All but the last two are the table's columns.
enum class MemberPhase : std::uint8_t {
  kEmpty,  // etcd's users are not copied yet, so every client would have root's rights.
  kLoading,
  kFollowing,
  kVerifying,
  kFenced,  // Fencing or unfencing.
  kFinishing,
  kNoFlag,       // etcd is the authority, but this member lacks --follow-etcd.
  kIndependent,  // No takeover, or a complete one.
  // For clients only: the settings require authentication, which is off. Serves what kEmpty does locally.
  kAwaitsAuth,
};

// `revision` and `auth_revision` are this member's. They matter only while loading.
MemberPhase MemberPhaseOf(FollowPhase phase, bool has_flag, Revision revision, std::uint64_t auth_revision);

enum class Handling : std::uint8_t {
  kReject,  // For a job: it does not run.
  kLocal,   // Served by this cluster alone, also while etcd is down.
  kBoth,    // Served by its usual handler, whose writes go to etcd and whose read barriers cover etcd too.
  kRelay,   // Served by the Upstream.
};

enum class BackgroundJob : std::uint8_t {
  kPublication,
  kPromotion,
  kSelfManagement,
  kSpaceChecks,
  kStateComparison,
  kPermissionCleanup,
  kAutoCompaction,
  kBackups,  // Scheduled ones, and the archive.
  // The takeover's own, which end with it.
  kProbeEtcd,
  kCopyKeys,
  kCopyUsers,
  kCopyPasswords,
  kCopyLeases,
  kCutover,
  kFenceTimeout,
  kFenceCleanup,
  kCount,
};

using Handlings = std::array<Handling, static_cast<std::size_t>(MemberPhase::kIndependent)>;

struct PhaseRule {
  Surface surface;
  std::string_view path;  // As in the access table.
  Handlings handlings;
};

std::span<const PhaseRule> PhaseRules();

Handling HandlingOf(const AccessRule& rule, MemberPhase phase);
Handling HandlingOf(MethodIndex method, MemberPhase phase);
bool Runs(BackgroundJob job, MemberPhase phase);

// The error for Handling::kReject.
absl::Status RejectionIn(MemberPhase phase);
// For the peer port and HTTP. Passes an unknown path, for which each has its own error.
absl::Status CheckPhase(Surface surface, std::string_view path, MemberPhase phase);

}  // namespace cairn::kv::api
