#pragma once

#include <absl/status/status.h>

#include <cstdint>

#include "kv/api/protocol/methods.h"
#include "kv/model/follow.h"

namespace cairn::kv::etcd::takeover {

// The cluster's FollowPhase, as it applies to one member.
enum class MemberPhase : std::uint8_t {
  kEmpty,  // etcd's users are not copied yet, so every client would have root's rights.
  kLoading,
  kFollowing,
  kVerifying,
  kFenced,  // Fencing or unfencing.
  kFinishing,
  kNoFlag,       // etcd is the authority, but this member lacks --follow-etcd.
  kIndependent,  // No takeover, or a complete one.
};

// `revision` and `auth_revision` are this member's. They matter only while loading.
MemberPhase MemberPhaseOf(FollowPhase phase, bool has_flag, Revision revision, std::uint64_t auth_revision);

// The member's api::Gate: fails unless a call or a job with these needs may run in the phase.
absl::Status CheckOffers(MemberPhase phase, api::Needs needs);

}  // namespace cairn::kv::etcd::takeover
