#include <fmt/format.h>

#include <utility>

#include "kv/apply/request.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

constexpr std::uint8_t kCommandVersion = 1;

// The one list of what can be applied; null for a kind this program does not know.
ApplyRequest FindRequest(CommandKind kind) {
  switch (kind) {
    case CommandKind::kPut:
      return ApplyPut;
    case CommandKind::kDeleteRange:
      return ApplyDeleteRange;
    case CommandKind::kTxn:
      return ApplyTxn;
    case CommandKind::kCompact:
      return ApplyCompact;
    case CommandKind::kPublishMember:
      return ApplyPublishMember;
    case CommandKind::kUpdateMember:
      return ApplyUpdateMember;
    case CommandKind::kAlarm:
      return ApplyAlarm;
    case CommandKind::kReportDisk:
      return ApplyReportDisk;
    case CommandKind::kReportDigest:
      return ApplyReportDigest;
    case CommandKind::kReportFitness:
      return ApplyReportFitness;
    case CommandKind::kLeaseGrant:
      return ApplyLeaseGrant;
    case CommandKind::kLeaseRevoke:
      return ApplyLeaseRevoke;
    case CommandKind::kLeaseRenew:
      return ApplyLeaseRenew;
    case CommandKind::kLeaseExpire:
      return ApplyLeaseExpire;
    case CommandKind::kSessionOpen:
      return ApplySessionOpen;
    case CommandKind::kSessionClose:
      return ApplySessionClose;
    case CommandKind::kSessionRenew:
      return ApplySessionRenew;
    case CommandKind::kInSession:
      return ApplyInSession;
    case CommandKind::kAsUser:
      return ApplyAsUser;
    case CommandKind::kAuthChange:
      return ApplyAuthChange;
    case CommandKind::kLogin:
      return ApplyLogin;
    case CommandKind::kRaiseClusterVersion:
      return ApplyRaiseClusterVersion;
  }
  return nullptr;
}

}  // namespace

absl::StatusOr<std::unique_ptr<KvResult>> ApplyAny(ApplyContext& context, const Command& command) {
  const ApplyRequest apply = FindRequest(command.kind);
  if (apply == nullptr || command.version != kCommandVersion) {
    // To pass it over would make this member differ from those that know it.
    return absl::FailedPreconditionError(
        fmt::format("entry {} carries a command of kind {} version {}, which this version of cairn does not "
                    "know: start a "
                    "newer one on this data directory",
                    context.index, static_cast<int>(command.kind), command.version));
  }
  if (absl::Status refused = CheckClusterVersion(context.writer, command.kind); !refused.ok()) {
    return RefusedResult(context, std::move(refused));
  }
  if (context.writer.auth().enabled) {
    CAIRN_ASSIGN_OR_RETURN(Refusal denial, Authorize(context, command));
    if (!denial.status.ok()) return RefusedResult(context, std::move(denial.status));
  }
  // Here and not where requests come in: what was proposed before an alarm and is applied after it gets the
  // same answer on every member.
  if (absl::Status refused = CheckAlarms(context.writer, command.kind); !refused.ok()) {
    return RefusedResult(context, std::move(refused));
  }
  return apply(context, command.body);
}

}  // namespace cairn::kv
