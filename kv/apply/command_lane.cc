#include "kv/apply/command_lane.h"

#include "kv/model/command.h"

namespace cairn::kv {

raft::Lane LaneOfCommand(std::string_view command) {
  const absl::StatusOr<Command> decoded = DecodeCommand(command);
  if (!decoded.ok()) return raft::Lane::kOrdinary;
  switch (decoded->kind) {
    case CommandKind::kLeaseRenew:
    case CommandKind::kLeaseExpire:
    case CommandKind::kSessionRenew:
    case CommandKind::kAlarm:
    case CommandKind::kReportDisk:
      return raft::Lane::kUrgent;
    default:
      return raft::Lane::kOrdinary;
  }
}

}  // namespace cairn::kv
