#include <array>
#include <span>

#include "cmd/cairnctl/cli/command.h"

namespace cairn::ctl {
namespace {

constexpr std::array kCommandFactories = {
    NewLsCommand,
    NewEditCommand,
    NewExportCommand,
    NewImportCommand,
    NewContextAddCommand,
    NewContextUseCommand,
    NewContextListCommand,
    NewContextRemoveCommand,
    NewGetCommand,
    NewPutCommand,
    NewDelCommand,
    NewTxnCommand,
    NewWatchCommand,
    NewHistoryCommand,
    NewDiffCommand,
    NewUndoCommand,
    NewCompactionCommand,
    NewLeaseGrantCommand,
    NewLeaseRevokeCommand,
    NewLeaseTimeToLiveCommand,
    NewLeaseListCommand,
    NewLeaseKeepAliveCommand,
    NewLockCommand,
    NewElectCommand,
    NewMemberListCommand,
    NewMemberAddCommand,
    NewMemberRemoveCommand,
    NewMemberUpdateCommand,
    NewMemberPromoteCommand,
    NewMemberReplaceCommand,
    NewEndpointStatusCommand,
    NewEndpointHealthCommand,
    NewEndpointHashKvCommand,
    NewAlarmListCommand,
    NewAlarmDisarmCommand,
    NewDefragCommand,
    NewDoctorCommand,
    NewSlowRequestsCommand,
    NewTopCommand,
    NewDuCommand,
    NewQuotaSetCommand,
    NewQuotaListCommand,
    NewQuotaRemoveCommand,
    NewCheckCommand,
    NewCheckPerfCommand,
    NewMakeMirrorCommand,
    NewMoveLeaderCommand,
    NewSnapshotSaveCommand,
    NewSnapshotStatusCommand,
    NewSnapshotRestoreCommand,
    NewSnapshotExportCommand,
    NewArchiveStatusCommand,
    NewArchiveVerifyCommand,
    NewMigrateCheckCommand,
    NewMigrateStatusCommand,
    NewMigrateCutoverCommand,
    NewMigrateAbortCommand,
    NewMigrateVerifyCommand,
    NewAuthEnableCommand,
    NewAuthDisableCommand,
    NewAuthStatusCommand,
    NewUserAddCommand,
    NewUserDeleteCommand,
    NewUserGetCommand,
    NewUserListCommand,
    NewUserPasswdCommand,
    NewUserGrantRoleCommand,
    NewUserRevokeRoleCommand,
    NewRoleAddCommand,
    NewRoleDeleteCommand,
    NewRoleGetCommand,
    NewRoleListCommand,
    NewRoleGrantPermissionCommand,
    NewRoleRevokePermissionCommand,
    NewCertInitCommand,
    NewCertIssueCommand,
    NewCertRenewCommand,
    NewClusterUpCommand,
    NewClusterStatusCommand,
    NewClusterDownCommand,
    NewClusterEnvCommand,
    NewClusterKillCommand,
    NewClusterRestartCommand,
    NewClusterLogsCommand,
    NewClusterResizeCommand,
    NewClusterFinishUpgradeCommand,
    NewVersionCommand,
    NewCompletionCommand,
};

constexpr std::array kEtcdutlFactories = {NewDefragCommand,         NewFileHashCommand,
                                          NewSnapshotStatusCommand, NewSnapshotRestoreCommand,
                                          NewVersionCommand,        NewCompletionCommand};

}  // namespace

std::vector<HelpSection> HelpSections() {
  return {{"Keys", {"ls", "get", "put", "edit", "del", "watch", "txn", "export", "import"}},
          {"History", {"history", "diff", "undo"}},
          {"Setup", {"context", "cluster", "completion", "version"}},
          {"Leases and locks", {"lease", "lock", "elect"}},
          {"Health and load", {"doctor", "endpoint", "top", "slow-requests", "alarm", "check", "hashkv"}},
          {"Space", {"du", "quota", "compaction", "defrag"}},
          {"Members", {"member", "move-leader"}},
          {"Backups", {"snapshot", "archive", "make-mirror"}},
          {"Users and certificates", {"auth", "user", "role", "cert"}},
          {"Moving from etcd", {"migrate"}}};
}

std::vector<std::unique_ptr<Command>> AllCommands(kv::ProgramName program) {
  std::span<const decltype(&NewGetCommand)> factories = kCommandFactories;
  if (program == kv::ProgramName::kEtcdutl) factories = kEtcdutlFactories;
  std::vector<std::unique_ptr<Command>> commands;
  for (const auto factory : factories) commands.push_back(factory());
  return commands;
}

}  // namespace cairn::ctl
