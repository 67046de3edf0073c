#pragma once

#include <functional>
#include <span>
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

// A command's positional arguments.
using Arguments = std::vector<std::string>;

// A command's function with its flags bound. main() prints a failure and takes the exit code from it.
using BoundCommand = std::function<absl::Status(CommandContext&, const Arguments&)>;

// A row of the table of commands.
struct CliCommand {
  Usage usage;
  // Adds the command's own flags to the set. The result is called after parsing, while the set exists.
  BoundCommand (*bind)(FlagSet&);
};
using CliCommands = std::span<const CliCommand* const>;

// CliCommand::bind for a function `absl::Status (CommandContext&, const Arguments&)`.
template <auto kRun>
BoundCommand WithoutFlags(FlagSet& /*set*/) {
  return kRun;
}

// CliCommand::bind for a function that takes `Flags` as its third parameter: a struct whose fields hold the
// defaults, and whose AddTo() declares them.
template <typename Flags, auto kRun>
BoundCommand WithFlags(FlagSet& set) {
  return [&flags = set.AddOwned<Flags>()](CommandContext& context, const Arguments& arguments) {
    return kRun(context, arguments, flags);
  };
}

// Defined in commands/.
extern const CliCommand kLsCommand, kEditCommand, kExportCommand, kImportCommand;
extern const CliCommand kContextAddCommand, kContextUseCommand, kContextListCommand, kContextRemoveCommand;
extern const CliCommand kGetCommand, kPutCommand, kDelCommand, kTxnCommand, kWatchCommand;
extern const CliCommand kHistoryCommand, kDiffCommand, kUndoCommand, kCompactionCommand;
extern const CliCommand kLeaseGrantCommand, kLeaseRevokeCommand, kLeaseTimeToLiveCommand, kLeaseListCommand,
    kLeaseKeepAliveCommand, kLockCommand, kElectCommand;
extern const CliCommand kMemberListCommand, kMemberAddCommand, kMemberRemoveCommand, kMemberUpdateCommand,
    kMemberPromoteCommand, kMemberReplaceCommand;
extern const CliCommand kEndpointStatusCommand, kEndpointHealthCommand, kEndpointHashKvCommand,
    kAlarmListCommand, kAlarmDisarmCommand, kDefragCommand, kDoctorCommand, kSlowRequestsCommand;
extern const CliCommand kTopCommand, kDuCommand, kQuotaSetCommand, kQuotaListCommand, kQuotaRemoveCommand,
    kCheckCommand, kCheckPerfCommand, kMakeMirrorCommand, kMoveLeaderCommand;
extern const CliCommand kSnapshotSaveCommand, kSnapshotStatusCommand, kSnapshotRestoreCommand,
    kSnapshotExportCommand, kArchiveStatusCommand, kArchiveVerifyCommand;
extern const CliCommand kMigrateCheckCommand, kMigrateStatusCommand, kMigrateCutoverCommand,
    kMigrateAbortCommand, kMigrateVerifyCommand;
extern const CliCommand kAuthEnableCommand, kAuthDisableCommand, kAuthStatusCommand;
extern const CliCommand kUserAddCommand, kUserDeleteCommand, kUserGetCommand, kUserListCommand,
    kUserPasswdCommand, kUserGrantRoleCommand, kUserRevokeRoleCommand;
extern const CliCommand kRoleAddCommand, kRoleDeleteCommand, kRoleGetCommand, kRoleListCommand,
    kRoleGrantPermissionCommand, kRoleRevokePermissionCommand;
extern const CliCommand kCertInitCommand, kCertIssueCommand, kCertRenewCommand, kCertRevokeCommand;
extern const CliCommand kClusterUpCommand, kClusterStatusCommand, kClusterDownCommand, kClusterEnvCommand,
    kClusterKillCommand, kClusterRestartCommand, kClusterLogsCommand, kClusterResizeCommand;
extern const CliCommand kClusterRunCommand, kClusterPauseCommand, kClusterIsolateCommand, kClusterSlowCommand,
    kClusterHealCommand;
extern const CliCommand kFileHashCommand, kVersionCommand, kCompletionCommand;

// The output of `cairnctl version` and `cairnctl --version`.
std::string VersionText();

// A heading of the help page, and the first words of the commands below it.
struct HelpSection {
  std::string_view title;
  std::vector<std::string_view> words;
};
std::vector<HelpSection> HelpSections();

// Returns all commands. Those with the same first word are in the order of the help page.
CliCommands AllCommands(kv::ProgramName program = kv::ProgramName::kCairn);

}  // namespace cairn::ctl
