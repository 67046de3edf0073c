#include "kv/apply/command_priority.h"

#include <cstddef>

#include "kv/model/command.h"
#include "kv/model/user_command.h"

namespace cairn::kv {
namespace {

constexpr std::size_t kAlarmBytes = 64;  // More than the three fields of an AlarmRequest need.

}  // namespace

raft::Priority PriorityOfCommand(std::string_view command) {
  absl::StatusOr<Command> decoded = DecodeCommand(command);
  if (!decoded.ok()) return raft::Priority::kOrdinary;
  if (decoded->kind == CommandKind::kAsUser) {
    if (const std::optional<UserCommand> wrapped = DecodeAsUser(decoded->body)) decoded = wrapped->command;
  }
  switch (decoded->kind) {
    case CommandKind::kLeaseRenew:
    case CommandKind::kLeaseExpire:
    case CommandKind::kSessionRenew:
    case CommandKind::kLogin:  // A keepalive stream starts with a login.
    case CommandKind::kReportDisk:
    case CommandKind::kFollowState:
      return raft::Priority::kUrgent;
    case CommandKind::kAlarm:  // The body comes from the client, which could pad it.
      return decoded->body.size() <= kAlarmBytes ? raft::Priority::kUrgent : raft::Priority::kOrdinary;
    default:
      return raft::Priority::kOrdinary;
  }
}

}  // namespace cairn::kv
