// A cluster that follows etcd.

#include <fmt/format.h>

#include <optional>
#include <utility>

#include "kv/feature/diagnosis/checks/checks.h"
#include "raft/base/join_text.h"

namespace cairn::kv::diagnosis {
namespace {

// The first reason why the member serves no writes.
std::optional<Finding> TakeoverOutage(const MemberReport& member, const Commands& commands) {
  const cairn::v1::MemberDetails::Takeover& takeover = member.details().takeover();
  const std::string name = DisplayName(member);
  if (takeover.lacks_flag()) {
    return Finding{.check = "takeover-flag",
                   .cause = name + " was started without --follow-etcd",
                   .summary = "Members were started without --follow-etcd",
                   .evidence = "The cluster follows etcd, so this member serves no keys.",
                   .advice = "Restart it with the --follow-etcd flags.",
                   .command = commands.Log(member)};
  }
  if (!takeover.source_error().empty()) {
    return Finding{.check = "etcd-unreachable",
                   .severity = Severity::kCritical,
                   .cause = name + " cannot read from the etcd that it follows",
                   .summary = "Members cannot read from the etcd that they follow",
                   .evidence = takeover.source_error() + ".",
                   .advice =
                       "Writes and linearizable reads need etcd until the cut-over. Check etcd, the network "
                       "and the --follow-etcd flags.",
                   .command = commands.Ctl("migrate status")};
  }
  if (takeover.overdue_fence_seconds() > 0) {
    return Finding{.check = "takeover-fenced",
                   .severity = Severity::kCritical,
                   .cause = "A cut-over from etcd holds writes on " + name,
                   .summary = "A cut-over from etcd holds writes",
                   .evidence = fmt::format("It has held them for {} s.", takeover.overdue_fence_seconds()),
                   .advice =
                       "It ends once both clusters have a quorum. Do not disarm etcd's alarm: other members "
                       "may have taken over.",
                   .command = commands.Log(member)};
  }
  if (takeover.stalled()) {
    return Finding{.check = "takeover-stalled",
                   .severity = Severity::kCritical,
                   .cause = name + " cannot copy etcd's data",
                   .summary = "Members cannot copy etcd's data",
                   .evidence = "etcd responds, but following it keeps failing.",
                   .advice = "The migration's status and the leader's log name the cause.",
                   .command = commands.Ctl("migrate status")};
  }
  if (!takeover.loading()) return std::nullopt;
  return Finding{.check = "takeover-loading",
                 .cause = name + " has not loaded etcd's data yet",
                 .summary = "Members have not loaded etcd's data yet",
                 .evidence = "It serves no keys until then.",
                 .advice = "Wait. The leader logs its progress.",
                 .command = commands.Ctl("migrate status")};
}

}  // namespace

void CheckTakeover(const MemberReport& member, const Commands& commands, Findings& out) {
  const std::string name = DisplayName(member);
  if (std::optional<Finding> outage = TakeoverOutage(member, commands)) {
    outage->members = {name};
    out.push_back(*std::move(outage));
  }
}

}  // namespace cairn::kv::diagnosis
