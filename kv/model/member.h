#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "raft/base/types.h"
#include "raft/core/member_config.h"

namespace cairn::kv {

// A member's replicated role and published attributes.
struct MemberInfo {
  raft::NodeId id{};
  std::string name{};  // Empty until the member has published itself.
  std::vector<std::string> client_urls{};
  std::vector<std::string> peer_urls{};
  std::optional<raft::Incarnation> incarnation{};  // Unset until the member has published itself.
  // Added as a voter, but a Raft learner until it has caught up, because an empty voter would only enlarge
  // the quorum (Raft thesis §4.2.1).
  bool joining = false;
  bool learner = false;     // Stays a learner until it is promoted explicitly.
  bool enrolled = false;    // A learner that joined by itself, and that the leader promotes or removes.
  raft::NodeId replaces{};  // The voter whose place an enrolled learner takes; 0: none.

  // Operators count the voters in the member list to know what the cluster tolerates.
  [[nodiscard]] bool IsListedAsLearner() const { return learner || joining; }

  friend bool operator==(const MemberInfo&, const MemberInfo&) = default;
};

inline constexpr std::uint32_t kMaxDeclaredSize = 15;
inline constexpr std::size_t kMaxRetired = 64;

[[nodiscard]] bool SharePeerUrl(const MemberInfo& a, const MemberInfo& b);

// Compares runs of digits by their value, so that "cairn-9" precedes "cairn-10".
[[nodiscard]] bool NamePrecedes(const std::string& a, const std::string& b);

// The members of a cluster as of one applied entry, sorted by id: exactly those `config` names.
struct Members {
  raft::MemberConfig config{};
  std::vector<MemberInfo> members{};
  std::vector<raft::NodeId> removed{};  // Former members, sorted. IDs are never reused.
  std::uint32_t declared_size = 0;      // The number of voters that self-managed members keep; 0: none.
  // The latest members that an operator removed and has not added again, oldest first. A member of an earlier
  // release forgets them, so they may guide a leader's decisions, but not what an entry does.
  std::vector<MemberInfo> retired{};

  [[nodiscard]] const MemberInfo* Find(raft::NodeId id) const;
  [[nodiscard]] bool WasRemoved(raft::NodeId id) const;
  // Whether `id` alone is a quorum, so that no other member is guaranteed to have its data.
  [[nodiscard]] bool IsOnlyVoter(raft::NodeId id) const;
  // Whether a member other than `except` uses `url`.
  [[nodiscard]] bool HasPeerUrl(std::string_view url, raft::NodeId except) const;

  friend bool operator==(const Members&, const Members&) = default;
};

}  // namespace cairn::kv
