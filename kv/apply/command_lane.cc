#include "kv/apply/command_lane.h"

#include <cstddef>

#include "kv/model/command.h"
#include "kv/model/user_command.h"

namespace cairn::kv {
namespace {

constexpr std::size_t kAlarmBytes = 64;  // More than its three numbers take.

}  // namespace

raft::Lane LaneOfCommand(std::string_view command) {
  absl::StatusOr<Command> decoded = DecodeCommand(command);
  if (!decoded.ok()) return raft::Lane::kOrdinary;
  if (decoded->kind == CommandKind::kAsUser) {
    if (const std::optional<UserCommand> wrapped = DecodeAsUser(decoded->body)) decoded = wrapped->command;
  }
  switch (decoded->kind) {
    case CommandKind::kLeaseRenew:
    case CommandKind::kLeaseExpire:
    case CommandKind::kSessionRenew:
    case CommandKind::kLogin:  // A keep-alive stream begins with one.
    case CommandKind::kReportDisk:
      return raft::Lane::kUrgent;
    case CommandKind::kAlarm:  // These are a client's own bytes, which it could pad.
      return decoded->body.size() <= kAlarmBytes ? raft::Lane::kUrgent : raft::Lane::kOrdinary;
    default:
      return raft::Lane::kOrdinary;
  }
}

}  // namespace cairn::kv
