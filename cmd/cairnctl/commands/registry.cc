#include "cmd/cairnctl/cli/command.h"

namespace cairn::ctl {

std::vector<std::unique_ptr<Command>> AllCommands() {
  std::vector<std::unique_ptr<Command>> commands;
  commands.push_back(NewGetCommand());
  commands.push_back(NewPutCommand());
  commands.push_back(NewDelCommand());
  commands.push_back(NewTxnCommand());
  commands.push_back(NewWatchCommand());
  commands.push_back(NewCompactionCommand());
  commands.push_back(NewLeaseGrantCommand());
  commands.push_back(NewLeaseRevokeCommand());
  commands.push_back(NewLeaseTimeToLiveCommand());
  commands.push_back(NewLeaseListCommand());
  commands.push_back(NewLeaseKeepAliveCommand());
  commands.push_back(NewLockCommand());
  commands.push_back(NewElectCommand());
  commands.push_back(NewMemberListCommand());
  commands.push_back(NewMemberAddCommand());
  commands.push_back(NewMemberRemoveCommand());
  commands.push_back(NewMemberUpdateCommand());
  commands.push_back(NewMemberPromoteCommand());
  commands.push_back(NewMemberReplaceCommand());
  commands.push_back(NewEndpointStatusCommand());
  commands.push_back(NewEndpointHealthCommand());
  commands.push_back(NewEndpointHashKvCommand());
  commands.push_back(NewAlarmListCommand());
  commands.push_back(NewAlarmDisarmCommand());
  commands.push_back(NewDefragCommand());
  commands.push_back(NewDoctorCommand());
  commands.push_back(NewCheckCommand());
  commands.push_back(NewCheckPerfCommand());
  commands.push_back(NewMakeMirrorCommand());
  commands.push_back(NewMoveLeaderCommand());
  commands.push_back(NewSnapshotSaveCommand());
  commands.push_back(NewSnapshotStatusCommand());
  commands.push_back(NewSnapshotRestoreCommand());
  commands.push_back(NewSnapshotExportCommand());
  commands.push_back(NewMigrateVerifyCommand());
  commands.push_back(NewAuthEnableCommand());
  commands.push_back(NewAuthDisableCommand());
  commands.push_back(NewAuthStatusCommand());
  commands.push_back(NewUserAddCommand());
  commands.push_back(NewUserDeleteCommand());
  commands.push_back(NewUserGetCommand());
  commands.push_back(NewUserListCommand());
  commands.push_back(NewUserPasswdCommand());
  commands.push_back(NewUserGrantRoleCommand());
  commands.push_back(NewUserRevokeRoleCommand());
  commands.push_back(NewRoleAddCommand());
  commands.push_back(NewRoleDeleteCommand());
  commands.push_back(NewRoleGetCommand());
  commands.push_back(NewRoleListCommand());
  commands.push_back(NewRoleGrantPermissionCommand());
  commands.push_back(NewRoleRevokePermissionCommand());
  commands.push_back(NewCertInitCommand());
  commands.push_back(NewVersionCommand());
  commands.push_back(NewCompletionCommand());
  return commands;
}

}  // namespace cairn::ctl
