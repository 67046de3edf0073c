#pragma once

#include <cstdint>
#include <string>

#include "kv/model/revision.h"

namespace cairn::kv {

// As cairn.v1.MigrationStatus.Phase, which describes each. The values are persisted.
enum class FollowPhase : std::uint8_t {
  kNone,
  kLoading,
  kFollowing,
  kVerifying,
  kFencing,
  kUnfencing,
  kFinishing,
  kComplete
};

constexpr bool EtcdIsAuthority(FollowPhase phase) {
  return phase > FollowPhase::kNone && phase < FollowPhase::kFinishing;
}
constexpr bool HasTakenOver(FollowPhase phase) { return phase >= FollowPhase::kFinishing; }
// Until the end, a lease may have been renewed at etcd alone.
constexpr bool SuspendsExpiry(FollowPhase phase) {
  return phase != FollowPhase::kNone && phase != FollowPhase::kComplete;
}

// The replicated state of a takeover from etcd. cairn.kv.v1.FollowState describes the fields.
struct FollowState {
  std::uint64_t version = 0;
  FollowPhase phase = FollowPhase::kNone;
  std::uint64_t source_cluster_id = 0;
  std::uint64_t fence_base = 0;
  std::uint64_t attempt = 0;
  std::string failure = {};
  Revision final_revision{};
  std::uint64_t auth_fingerprint = 0;
  bool diverged = false;

  friend bool operator==(const FollowState&, const FollowState&) = default;
};

// The TTL of a followed etcd's lease until its own is copied, so that no key in a backup lacks its lease.
// Leases with this unusual TTL are read again at every poll.
inline constexpr std::int64_t kProvisionalLeaseSeconds = 307;

}  // namespace cairn::kv
