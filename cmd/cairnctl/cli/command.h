#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "cmd/cairnctl/cli/command_context.h"
#include "cmd/cairnctl/cli/flags.h"

namespace cairn::ctl {

// A command's help text.
struct Usage {
  std::string_view path;       // "get", "endpoint status".
  std::string_view arguments;  // "<key> [range_end]".
  std::string_view summary;    // One line.
  std::string_view details;    // May be empty.
  std::string_view examples;   // Lines a reader can paste.
};

// A cairnctl subcommand. An instance runs once, and its flags are bound to its fields.
class Command {
 public:
  virtual ~Command() = default;
  virtual const Usage& usage() const = 0;
  virtual void AddFlags(FlagSet& /*flags*/) {}
  // Returns the exit code. Reports errors through CommandContext::Fail().
  virtual int Run(CommandContext& context, const FlagSet::Parsed& parsed) = 0;
};

// A command whose exit code follows from a status.
class StatusCommand : public Command {
 public:
  int Run(CommandContext& context, const FlagSet::Parsed& parsed) final {
    const absl::Status status = Execute(context, parsed.arguments);
    return status.ok() ? kSuccess : context.Fail(status);
  }

 private:
  virtual absl::Status Execute(CommandContext& context, const std::vector<std::string>& arguments) = 0;
};

// Defined in commands/.
std::unique_ptr<Command> NewLsCommand();
std::unique_ptr<Command> NewEditCommand();
std::unique_ptr<Command> NewExportCommand();
std::unique_ptr<Command> NewImportCommand();
std::unique_ptr<Command> NewContextAddCommand();
std::unique_ptr<Command> NewContextUseCommand();
std::unique_ptr<Command> NewContextListCommand();
std::unique_ptr<Command> NewContextRemoveCommand();
std::unique_ptr<Command> NewGetCommand();
std::unique_ptr<Command> NewPutCommand();
std::unique_ptr<Command> NewDelCommand();
std::unique_ptr<Command> NewTxnCommand();
std::unique_ptr<Command> NewWatchCommand();
std::unique_ptr<Command> NewHistoryCommand();
std::unique_ptr<Command> NewDiffCommand();
std::unique_ptr<Command> NewUndoCommand();
std::unique_ptr<Command> NewCompactionCommand();
std::unique_ptr<Command> NewLeaseGrantCommand();
std::unique_ptr<Command> NewLeaseRevokeCommand();
std::unique_ptr<Command> NewLeaseTimeToLiveCommand();
std::unique_ptr<Command> NewLeaseListCommand();
std::unique_ptr<Command> NewLeaseKeepAliveCommand();
std::unique_ptr<Command> NewLockCommand();
std::unique_ptr<Command> NewElectCommand();
std::unique_ptr<Command> NewMemberListCommand();
std::unique_ptr<Command> NewMemberAddCommand();
std::unique_ptr<Command> NewMemberRemoveCommand();
std::unique_ptr<Command> NewMemberUpdateCommand();
std::unique_ptr<Command> NewMemberPromoteCommand();
std::unique_ptr<Command> NewMemberReplaceCommand();
std::unique_ptr<Command> NewEndpointStatusCommand();
std::unique_ptr<Command> NewEndpointHealthCommand();
std::unique_ptr<Command> NewEndpointHashKvCommand();
std::unique_ptr<Command> NewAlarmListCommand();
std::unique_ptr<Command> NewAlarmDisarmCommand();
std::unique_ptr<Command> NewDefragCommand();
std::unique_ptr<Command> NewDoctorCommand();
std::unique_ptr<Command> NewSlowRequestsCommand();
std::unique_ptr<Command> NewTopCommand();
std::unique_ptr<Command> NewDuCommand();
std::unique_ptr<Command> NewQuotaSetCommand();
std::unique_ptr<Command> NewQuotaListCommand();
std::unique_ptr<Command> NewQuotaRemoveCommand();
std::unique_ptr<Command> NewCheckCommand();
std::unique_ptr<Command> NewCheckPerfCommand();
std::unique_ptr<Command> NewMakeMirrorCommand();
std::unique_ptr<Command> NewMoveLeaderCommand();
std::unique_ptr<Command> NewSnapshotSaveCommand();
std::unique_ptr<Command> NewSnapshotStatusCommand();
std::unique_ptr<Command> NewSnapshotRestoreCommand();
std::unique_ptr<Command> NewSnapshotExportCommand();
std::unique_ptr<Command> NewArchiveStatusCommand();
std::unique_ptr<Command> NewArchiveVerifyCommand();
std::unique_ptr<Command> NewFileHashCommand();
std::unique_ptr<Command> NewMigrateCheckCommand();
std::unique_ptr<Command> NewMigrateStatusCommand();
std::unique_ptr<Command> NewMigrateCutoverCommand();
std::unique_ptr<Command> NewMigrateAbortCommand();
std::unique_ptr<Command> NewMigrateVerifyCommand();
std::unique_ptr<Command> NewAuthEnableCommand();
std::unique_ptr<Command> NewAuthDisableCommand();
std::unique_ptr<Command> NewAuthStatusCommand();
std::unique_ptr<Command> NewUserAddCommand();
std::unique_ptr<Command> NewUserDeleteCommand();
std::unique_ptr<Command> NewUserGetCommand();
std::unique_ptr<Command> NewUserListCommand();
std::unique_ptr<Command> NewUserPasswdCommand();
std::unique_ptr<Command> NewUserGrantRoleCommand();
std::unique_ptr<Command> NewUserRevokeRoleCommand();
std::unique_ptr<Command> NewRoleAddCommand();
std::unique_ptr<Command> NewRoleDeleteCommand();
std::unique_ptr<Command> NewRoleGetCommand();
std::unique_ptr<Command> NewRoleListCommand();
std::unique_ptr<Command> NewRoleGrantPermissionCommand();
std::unique_ptr<Command> NewRoleRevokePermissionCommand();
std::unique_ptr<Command> NewCertInitCommand();
std::unique_ptr<Command> NewCertIssueCommand();
std::unique_ptr<Command> NewCertRenewCommand();
std::unique_ptr<Command> NewClusterUpCommand();
std::unique_ptr<Command> NewClusterStatusCommand();
std::unique_ptr<Command> NewClusterDownCommand();
std::unique_ptr<Command> NewClusterEnvCommand();
std::unique_ptr<Command> NewClusterKillCommand();
std::unique_ptr<Command> NewClusterRestartCommand();
std::unique_ptr<Command> NewClusterLogsCommand();
std::unique_ptr<Command> NewClusterResizeCommand();
std::unique_ptr<Command> NewClusterFinishUpgradeCommand();
std::unique_ptr<Command> NewVersionCommand();
std::unique_ptr<Command> NewCompletionCommand();

// The output of `cairnctl version` and `cairnctl --version`.
std::string VersionText();

// A heading of the help page, and the first words of the commands below it.
struct HelpSection {
  std::string_view title;
  std::vector<std::string_view> words;
};
std::vector<HelpSection> HelpSections();

// Returns all commands. Those with the same first word are in the order of the help page.
std::vector<std::unique_ptr<Command>> AllCommands(kv::ProgramName program = kv::ProgramName::kCairn);

}  // namespace cairn::ctl
