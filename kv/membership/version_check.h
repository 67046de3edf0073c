#pragma once

#include <absl/status/status.h>

#include "kv/membership/peer_caller.h"
#include "kv/model/cluster_version.h"
#include "kv/model/member.h"

namespace cairn::kv {

// Asks every other member on its peer port whether it supports `version`; the error names one that does not,
// or does not respond. Blocks for up to a few seconds.
absl::Status CheckMembersSupport(ClusterVersion version, const Members& members, raft::NodeId self,
                                 const raft::TlsCredentialsFor& tls);

// Whether an error of CheckMembersSupport() names a member that responded with a lower version.
[[nodiscard]] bool NamesAnEarlierRelease(const absl::Status& status);

}  // namespace cairn::kv
