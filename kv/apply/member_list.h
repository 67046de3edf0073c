#pragma once

#include <algorithm>
#include <vector>

#include "raft/base/types.h"
#include "raft/core/member_config.h"

namespace cairn::kv {

// Adds `member` to the sorted `list` or removes it. Also drops former members, which can no longer withdraw
// their reports.
inline void SetListed(std::vector<raft::NodeId>& list, const raft::MemberConfig& config, raft::NodeId member,
                      bool listed) {
  std::erase_if(list, [&](raft::NodeId id) { return id == member || !config.Contains(id); });
  if (listed && config.Contains(member)) list.insert(std::ranges::upper_bound(list, member), member);
}

}  // namespace cairn::kv
