#include <array>

#include "cmd/cairnctl/cli/command.h"

namespace cairn::ctl {
namespace {

constexpr std::array kCairnctlCommands = {&kLsCommand,
                                          &kEditCommand,
                                          &kExportCommand,
                                          &kImportCommand,
                                          &kContextAddCommand,
                                          &kContextUseCommand,
                                          &kContextListCommand,
                                          &kContextRemoveCommand,
                                          &kGetCommand,
                                          &kPutCommand,
                                          &kDelCommand,
                                          &kTxnCommand,
                                          &kWatchCommand,
                                          &kHistoryCommand,
                                          &kDiffCommand,
                                          &kUndoCommand,
                                          &kCompactionCommand,
                                          &kLeaseGrantCommand,
                                          &kLeaseRevokeCommand,
                                          &kLeaseTimeToLiveCommand,
                                          &kLeaseListCommand,
                                          &kLeaseKeepAliveCommand,
                                          &kLockCommand,
                                          &kElectCommand,
                                          &kMemberListCommand,
                                          &kMemberAddCommand,
                                          &kMemberRemoveCommand,
                                          &kMemberUpdateCommand,
                                          &kMemberPromoteCommand,
                                          &kMemberReplaceCommand,
                                          &kEndpointStatusCommand,
                                          &kEndpointHealthCommand,
                                          &kEndpointHashKvCommand,
                                          &kAlarmListCommand,
                                          &kAlarmDisarmCommand,
                                          &kDefragCommand,
                                          &kDoctorCommand,
                                          &kSlowRequestsCommand,
                                          &kTopCommand,
                                          &kDuCommand,
                                          &kQuotaSetCommand,
                                          &kQuotaListCommand,
                                          &kQuotaRemoveCommand,
                                          &kCheckCommand,
                                          &kCheckPerfCommand,
                                          &kMakeMirrorCommand,
                                          &kMoveLeaderCommand,
                                          &kSnapshotSaveCommand,
                                          &kSnapshotStatusCommand,
                                          &kSnapshotRestoreCommand,
                                          &kSnapshotExportCommand,
                                          &kArchiveStatusCommand,
                                          &kArchiveVerifyCommand,
                                          &kMigrateCheckCommand,
                                          &kMigrateStatusCommand,
                                          &kMigrateCutoverCommand,
                                          &kMigrateAbortCommand,
                                          &kMigrateVerifyCommand,
                                          &kAuthEnableCommand,
                                          &kAuthDisableCommand,
                                          &kAuthStatusCommand,
                                          &kUserAddCommand,
                                          &kUserDeleteCommand,
                                          &kUserGetCommand,
                                          &kUserListCommand,
                                          &kUserPasswdCommand,
                                          &kUserGrantRoleCommand,
                                          &kUserRevokeRoleCommand,
                                          &kRoleAddCommand,
                                          &kRoleDeleteCommand,
                                          &kRoleGetCommand,
                                          &kRoleListCommand,
                                          &kRoleGrantPermissionCommand,
                                          &kRoleRevokePermissionCommand,
                                          &kCertInitCommand,
                                          &kCertIssueCommand,
                                          &kCertRenewCommand,
                                          &kClusterUpCommand,
                                          &kClusterStatusCommand,
                                          &kClusterDownCommand,
                                          &kClusterEnvCommand,
                                          &kClusterKillCommand,
                                          &kClusterRestartCommand,
                                          &kClusterLogsCommand,
                                          &kClusterResizeCommand,
                                          &kVersionCommand,
                                          &kCompletionCommand};

constexpr std::array kEtcdutlCommands = {&kDefragCommand,          &kFileHashCommand, &kSnapshotStatusCommand,
                                         &kSnapshotRestoreCommand, &kVersionCommand,  &kCompletionCommand};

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

CliCommands AllCommands(kv::ProgramName program) {
  if (program == kv::ProgramName::kEtcdutl) return kEtcdutlCommands;
  return kCairnctlCommands;
}

}  // namespace cairn::ctl
