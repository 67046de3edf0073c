#include "kv/apply/command_table.h"

#include <fmt/format.h>

#include <array>
#include <utility>

#include "kv/model/command.h"
#include "kv/model/errors.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// A missing row or column fails every build, also one without -Werror.
#pragma GCC diagnostic push
#pragma GCC diagnostic error "-Wswitch"
#pragma GCC diagnostic error "-Wmissing-field-initializers"
// Renewals, the logins before them and expiry are urgent, so that write overload neither costs a client its
// lock nor keeps a dead client's lock held. So are the commands that protect the disk.
constexpr CommandRules RowOf(CommandKind kind) {
  using enum CommandKind;
  using enum raft::Priority;
  using enum CommandRules::Sender;
  using enum CommandRules::Alarms;
  using enum CommandRules::Following;
  // clang-format off
  switch (kind) {
    case kPut:                   return {ApplyPut,                   kOrdinary, kPermitted, 1, kNeedsSpace,  kToEtcd};
    case kDeleteRange:           return {ApplyDeleteRange,           kOrdinary, kPermitted, 1, kNeedsIntact, kToEtcd};
    // A transaction may have no puts, so its handler checks the space.
    case kTxn:                   return {ApplyTxn,                   kOrdinary, kPermitted, 1, kNeedsIntact, kToEtcd};
    case kCompact:               return {ApplyCompact,               kOrdinary, kRoot,      1, kNeedsIntact, kToBoth};
    case kPublishMember:         return {ApplyPublishMember,         kOrdinary, kMember,    1, kIgnored,     kApplied};
    case kUpdateMember:          return {ApplyUpdateMember,          kOrdinary, kRoot,      1, kIgnored,     kApplied};
    // The first one raises the cluster version itself.
    case kDeclareSize:           return {ApplyDeclareSize,           kOrdinary, kRoot,      1, kIgnored,     kApplied};
    case kChangeQuota:           return {ApplyChangeQuota,           kOrdinary, kRoot,      5, kIgnored,     kRejected};
    case kCorrectQuotaUsage:     return {ApplyCorrectQuotaUsage,     kOrdinary, kMember,    5, kNeedsIntact, kApplied};
    case kLeaseGrant:            return {ApplyLeaseGrant,            kOrdinary, kAnyUser,   1, kNeedsSpace,  kToEtcd};
    case kLeaseRevoke:           return {ApplyLeaseRevoke,           kOrdinary, kPermitted, 1, kNeedsIntact, kToEtcd};
    // Renewals are batched across users, so the API authorises them.
    case kLeaseRenew:            return {ApplyLeaseRenew,            kUrgent,   kMember,    1, kIgnored,     kToBoth};
    // An expiry also advances the cluster time, so its handler checks the alarm.
    case kLeaseExpire:           return {ApplyLeaseExpire,           kUrgent,   kMember,    1, kIgnored,     kApplied};
    // The command in an envelope is checked by its own row.
    case kAsUser:                return {ApplyAsUser,                kOrdinary, kMember,    2, kIgnored,     kApplied};
    case kInSession:             return {ApplyInSession,             kOrdinary, kAnyUser,   1, kIgnored,     kApplied};
    case kAuthChange:            return {ApplyAuthChange,            kOrdinary, kRoot,      2, kIgnored,     kRejected};
    case kLogin:                 return {ApplyLogin,                 kUrgent,   kMember,    2, kIgnored,     kApplied};
    case kSessionOpen:           return {ApplySessionOpen,           kOrdinary, kAnyUser,   1, kNeedsIntact, kRejected};
    case kSessionClose:          return {ApplySessionClose,          kOrdinary, kAnyUser,   1, kIgnored,     kApplied};
    case kSessionRenew:          return {ApplySessionRenew,          kUrgent,   kAnyUser,   1, kIgnored,     kApplied};
    case kAlarm:                 return {ApplyAlarm,                 kUrgent,   kRoot,      1, kIgnored,     kApplied};
    case kReportDisk:            return {ApplyReportDisk,            kUrgent,   kMember,    1, kIgnored,     kApplied};
    case kReportDigest:          return {ApplyReportDigest,          kOrdinary, kMember,    1, kIgnored,     kApplied};
    case kReportCorruptionState: return {ApplyReportCorruptionState, kOrdinary, kMember,    1, kIgnored,     kApplied};
    case kRaiseClusterVersion:   return {ApplyRaiseClusterVersion,   kOrdinary, kRoot,      1, kIgnored,     kApplied};
    // The first kFollowState raises the cluster version itself.
    case kFollowState:           return {ApplyFollowState,           kUrgent,   kMember,    1, kIgnored,     kApplied};
    case kSourceChanges:         return {ApplySourceChanges,         kOrdinary, kMember,    1, kNeedsSpace,  kOnlyThen};
    case kSourcePart:            return {ApplySourcePart,            kOrdinary, kMember,    1, kIgnored,     kOnlyThen};
    case kSourceLeases:          return {ApplySourceLeases,          kOrdinary, kMember,    1, kIgnored,     kApplied};
    case kSourceAuth:            return {ApplySourceAuth,            kOrdinary, kMember,    1, kIgnored,     kUnfenced};
  }
  // clang-format on
  return {nullptr, kOrdinary, kRoot, 1, kIgnored, kRejected};
}
#pragma GCC diagnostic pop

constexpr auto kCommandTable = [] {
  std::array<CommandRules, 256> rows{};
  for (std::size_t kind = 0; kind < rows.size(); ++kind) rows[kind] = RowOf(static_cast<CommandKind>(kind));
  return rows;
}();

}  // namespace

const CommandRules& RulesOf(CommandKind kind) { return kCommandTable[static_cast<std::uint8_t>(kind)]; }

raft::Priority PriorityOfCommand(std::string_view command) {
  absl::StatusOr<Command> decoded = DecodeCommand(command);
  if (!decoded.ok()) return raft::Priority::kOrdinary;
  if (decoded->kind == CommandKind::kAsUser) {
    if (const std::optional<UserCommand> wrapped = DecodeAsUser(decoded->body)) decoded = wrapped->command;
  }
  constexpr std::size_t kAlarmBytes = 64;  // Enough for an AlarmRequest that its client has not padded.
  if (decoded->kind == CommandKind::kAlarm && decoded->body.size() > kAlarmBytes)
    return raft::Priority::kOrdinary;
  return RulesOf(decoded->kind).priority;
}

namespace {

constexpr std::uint8_t kCommandVersion = 1;

absl::Status CheckAuthority(FollowPhase phase, CommandRules::Following rule) {
  using enum CommandRules::Following;
  if (!EtcdIsAuthority(phase))
    return rule == kOnlyThen || rule == kUnfenced ? errors::FollowConflict() : absl::OkStatus();
  if (rule == kRejected || rule == kToEtcd) return errors::MemberDoesNotFollow();
  return rule == kUnfenced && phase == FollowPhase::kFencing ? errors::FollowConflict() : absl::OkStatus();
}

absl::Status CheckAlarms(const Writer& writer, CommandRules::Alarms rule) {
  if (rule == CommandRules::Alarms::kIgnored) return absl::OkStatus();
  if (writer.alarms().Has(AlarmType::kCorrupt)) return errors::Corrupt();
  return rule == CommandRules::Alarms::kNeedsSpace && IsOutOfSpace(writer) ? errors::NoSpace()
                                                                           : absl::OkStatus();
}

Stamp StampOfCommand(const ApplyContext& context, const Command& command) {
  if (command.kind == CommandKind::kLeaseExpire)
    return {.time = ClockReadingOf(command), .lease_expiry = true};
  return {.time = ClockReadingOf(command), .user = context.principal.user};
}

}  // namespace

// Decides whether a committed command takes effect, and runs its handler if so. The cluster version, the
// follow phase, permissions and alarms may all have changed since the command was proposed, so they are
// checked here, against replicated state alone. The command inside an envelope passes through again.
//
// The order of the checks selects the error, which a session caches as replicated state. Reordering them
// would make members of different releases diverge.
absl::StatusOr<std::unique_ptr<KvResult>> DispatchCommand(ApplyContext& context, const Command& command) {
  CAIRN_ASSERT(context.index == Next(context.writer.state().applied.index), "entry {} after {}",
               context.index, context.writer.state().applied.index);
  const CommandRules& rules = RulesOf(command.kind);
  if (rules.apply == nullptr || command.version != kCommandVersion) {
    // Skipping the entry would make this member diverge from members that know the command.
    return absl::FailedPreconditionError(
        fmt::format("entry {} carries a command of kind {} version {}, which this version of cairn does not "
                    "know: start a "
                    "newer one on this data directory",
                    context.index, static_cast<int>(command.kind), command.version));
  }
  if (context.writer.cluster_version() < rules.version)
    return RejectedResult(context, absl::FailedPreconditionError("etcdserver: not capable"));
  if (absl::Status rejected = CheckAuthority(context.writer.follow().phase, rules.following);
      !rejected.ok()) {
    return RejectedResult(context, std::move(rejected));
  }
  if (context.writer.auth().enabled) {
    CAIRN_ASSIGN_OR_RETURN(Rejection denial, Authorize(context, command));
    if (!denial.status.ok()) return RejectedResult(context, std::move(denial.status));
  }
  // Alarms are checked at apply time, so that a command proposed before an alarm and applied after it has the
  // same result on every member.
  if (absl::Status rejected = CheckAlarms(context.writer, rules.alarms); !rejected.ok()) {
    return RejectedResult(context, std::move(rejected));
  }
  context.writer.SetStamp(StampOfCommand(context, command));
  return rules.apply(context, command.body);
}

}  // namespace cairn::kv
