#pragma once

#include "cairn/diagnosis.pb.h"
#include "kv/supervisor/controller.h"
#include "kv/supervisor/step.h"

// What a member tells its peers and `doctor` of its situation. Nothing here decides.
namespace cairn::kv::supervisor {

[[nodiscard]] v1::PeerReport ReportOf(const Situation& situation, v1::HealthReport health);

// Adds what a self-managed process needs in order to join. The caller may have no member yet.
void RespondToProbe(const Situation& situation, const v1::MemberProbe& caller, v1::MemberProbe& response);

// Adds what would keep a member of a self-managed cluster from replacing itself, in sentences. Members that
// see the same problem give the same sentence.
void DescribeReplacementProblems(const Situation& situation, const JoinBackoff& backoff,
                                 cairn::v1::MemberDetails& details);

}  // namespace cairn::kv::supervisor
