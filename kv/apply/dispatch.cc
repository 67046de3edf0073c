#include <fmt/format.h>

#include <utility>

#include "kv/apply/request.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

constexpr std::uint8_t kCommandVersion = 1;

// Returns null for an unknown kind.
CommandHandler FindHandler(CommandKind kind) {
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
    case CommandKind::kReportCorruptionState:
      return ApplyReportCorruptionState;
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
    case CommandKind::kFollowState:
      return ApplyFollowState;
    case CommandKind::kSourceChanges:
      return ApplySourceChanges;
    case CommandKind::kSourcePart:
      return ApplySourcePart;
    case CommandKind::kSourceLeases:
      return ApplySourceLeases;
    case CommandKind::kSourceAuth:
      return ApplySourceAuth;
  }
  return nullptr;
}

Stamp StampOfCommand(const ApplyContext& context, const Command& command) {
  if (command.kind == CommandKind::kLeaseExpire)
    return {.time = ClockReadingOf(command), .lease_expiry = true};
  return {.time = ClockReadingOf(command), .user = context.principal.user};
}

}  // namespace

absl::StatusOr<std::unique_ptr<KvResult>> DispatchCommand(ApplyContext& context, const Command& command) {
  const CommandHandler apply = FindHandler(command.kind);
  if (apply == nullptr || command.version != kCommandVersion) {
    // Skipping the entry would make this member diverge from members that know the command.
    return absl::FailedPreconditionError(
        fmt::format("entry {} carries a command of kind {} version {}, which this version of cairn does not "
                    "know: start a "
                    "newer one on this data directory",
                    context.index, static_cast<int>(command.kind), command.version));
  }
  if (absl::Status rejected = CheckClusterVersion(context.writer, command.kind); !rejected.ok()) {
    return RejectedResult(context, std::move(rejected));
  }
  if (absl::Status rejected = CheckAuthority(context.writer, command.kind); !rejected.ok()) {
    return RejectedResult(context, std::move(rejected));
  }
  if (context.writer.auth().enabled) {
    CAIRN_ASSIGN_OR_RETURN(Rejection denial, Authorize(context, command));
    if (!denial.status.ok()) return RejectedResult(context, std::move(denial.status));
  }
  // Alarms are checked at apply time, so that a command proposed before an alarm and applied after it has the
  // same result on every member.
  if (absl::Status rejected = CheckAlarms(context.writer, command.kind); !rejected.ok()) {
    return RejectedResult(context, std::move(rejected));
  }
  context.writer.SetStamp(StampOfCommand(context, command));
  return apply(context, command.body);
}

}  // namespace cairn::kv
