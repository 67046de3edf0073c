#include <fmt/format.h>

#include <utility>

#include "kv/apply/command_table.h"
#include "kv/model/errors.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv {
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
