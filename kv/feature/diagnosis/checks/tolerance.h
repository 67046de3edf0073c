#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "kv/feature/diagnosis/checks/reports.h"

// Whether a cluster would still commit puts without some of its members. A voter counts only if its own
// report shows that it can, and a quorum only if one of its voters has a Raft stream to all the others.
namespace cairn::kv::diagnosis {

// Empty if the other voters keep a quorum and can elect a leader. Otherwise sentences that say why not.
std::vector<std::string> ObstaclesToStopping(const Reports& all,
                                             const std::vector<const MemberReport*>& members);

// How many more voters may fail, whichever they are.
std::uint32_t FailureTolerance(const Reports& all);

}  // namespace cairn::kv::diagnosis
