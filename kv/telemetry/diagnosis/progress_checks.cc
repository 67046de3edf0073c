#include <fmt/format.h>

#include <string>

#include "kv/telemetry/diagnosis/checks.h"

namespace cairn::kv::diagnosis {

void CheckProgress(const Reports& all, const MemberReport& member, const Commands& commands, Findings& out) {
  if (member.details().disk_stalled()) return;  // A stalled disk has its own finding.
  std::string symptom = member.details().symptom();
  bool degraded = member.details().degraded();
  for (const MemberReport& other : all) {
    const auto* const link = LinkOf(other, member);
    if (member.has_details() || link == nullptr || link->degradation().empty()) continue;
    symptom = link->degradation();
    degraded = true;
  }
  if (symptom.empty()) return;
  const std::string name = DisplayName(member);
  out.push_back({.check = degraded ? "member-degraded" : "slow-progress",
                 .severity = degraded ? Severity::kCritical : Severity::kWarning,
                 .members = {name},
                 .cause = name + (degraded ? " is degraded: it does not lead, and is not ready"
                                           : " is stalled or slow, but the others are no better"),
                 .summary = degraded ? "Members are degraded" : "Members are stalled or slow",
                 .evidence = fmt::format("On {}, {}.", name, symptom),
                 .advice = "Check its volumes, its CPU limit and the other load on its host. It recovers by "
                           "itself once the cause is gone.",
                 .command = commands.Log(member)});
}

}  // namespace cairn::kv::diagnosis
