#pragma once

#include <absl/status/statusor.h>

#include <functional>

#include "kv/membership/peer_caller.h"
#include "kv/supervisor/step.h"

namespace cairn::kv::node {

inline constexpr char kExchangePath[] = "/cairn.kv.v1.PeerReports/Exchange";
inline constexpr char kEnrollPath[] = "/cairn.kv.v1.Enrollment/Enroll";
// The only call that a process serves while it waits to join.
inline constexpr char kProbePath[] = "/cairn.kv.v1.Enrollment/Probe";
// How such a process rejects the other calls.
inline constexpr char kWaitsToJoin[] = "it waits to join the cluster";

inline constexpr char kWaitingMetricHelp[] =
    "1 while this self-managed member waits to found or join a cluster.";

// Begins one of the supervisor's calls. If no running member is at the URL, the report says what is.
void ExchangeReports(PeerCaller& caller, supervisor::Acts::Call call,
                     std::function<void(absl::StatusOr<v1::PeerReport>)> done);

}  // namespace cairn::kv::node
