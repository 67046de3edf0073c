#pragma once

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
  bool learner = false;  // Stays a learner until it is promoted explicitly.

  friend bool operator==(const MemberInfo&, const MemberInfo&) = default;
};

// The members of a cluster as of one applied entry, sorted by id: exactly those `config` names.
struct Members {
  raft::MemberConfig config{};
  std::vector<MemberInfo> members{};
  std::vector<raft::NodeId> removed{};  // Former members, sorted. IDs are never reused.

  [[nodiscard]] const MemberInfo* Find(raft::NodeId id) const;
  [[nodiscard]] bool WasRemoved(raft::NodeId id) const;
  // Whether `id` alone is a quorum, so that no other member is guaranteed to have its data.
  [[nodiscard]] bool IsOnlyVoter(raft::NodeId id) const;
  // Whether a member other than `except` uses `url`.
  [[nodiscard]] bool HasPeerUrl(std::string_view url, raft::NodeId except) const;

  friend bool operator==(const Members&, const Members&) = default;
};

}  // namespace cairn::kv
