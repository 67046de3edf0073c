#pragma once

#include <absl/status/statusor.h>

#include <functional>

#include "kv/membership/peer_caller.h"
#include "kv/supervisor/step.h"

namespace cairn::kv::node {

inline constexpr char kExchangePath[] = "/cairn.kv.v1.PeerReports/Exchange";
inline constexpr char kEnrollPath[] = "/cairn.kv.v1.Enrollment/Enroll";
// Release 0.4.0 exchanges a report in these three calls. A process that waits to join serves only the first.
inline constexpr char kProbePath[] = "/cairn.kv.v1.Enrollment/Probe";
inline constexpr char kSurveyPath[] = "/cairn.kv.v1.Survey/Ask";
inline constexpr char kCompareHealthPath[] = "/cairn.kv.v1.MemberHealth/Compare";
// How such a process rejects the other calls, in every release.
inline constexpr char kWaitsToJoin[] = "it waits to join the cluster";

// Begins one of the supervisor's calls. Where Exchange is not served, it makes the calls that are, and
// assembles a report from their responses.
void ExchangeReports(PeerCaller& caller, supervisor::Acts::Call call,
                     std::function<void(absl::StatusOr<v1::PeerReport>)> done);

}  // namespace cairn::kv::node
