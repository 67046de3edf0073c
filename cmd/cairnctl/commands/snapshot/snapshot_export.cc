#include <fmt/format.h>

#include <string>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/progress.h"
#include "cmd/cairnctl/cli/signals.h"
#include "cmd/cairnctl/commands/snapshot/snapshot_file.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/feature/etcd/format/export_backup.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kSnapshotExportUsage = {
    .path = "snapshot export",
    .arguments = "<filename>",
    .summary = "Converts a backup into a snapshot file for etcd",
    .details =
        "Keys, history, revisions, leases, users and roles are kept. Restore the result with etcd's own\n"
        "`snapshot restore`. The backup is unpacked into a temporary directory beside the output file.\n"
        "A file that already has etcd's format is verified and copied.",
    .examples = "cairnctl snapshot export backup.db --output etcd.db",
};

struct SnapshotExportFlags {
  std::string output;
  BackupKeyFlag key;

  void AddTo(FlagSet& flags) {
    flags.Add("output", &output, "the file to create; it must not exist, and is not encrypted");
    key.AddTo(flags);
  }
};

absl::Status RunSnapshotExport(CommandContext& context, const Arguments& arguments,
                               const SnapshotExportFlags& flags) {
  if (arguments.size() != 1 || flags.output.empty()) {
    return BadArguments("snapshot export requires exactly one argument, and --output");
  }
  if (flags.output == "-")
    return BadArguments("--output needs a file, because etcd's format is not written in order");
  const InterruptHandler interrupt;
  const kv::Progress progress = ProgressLines(context, interrupt.token());
  CAIRN_ASSIGN_OR_RETURN(
      kv::etcd::BackupFile backup,
      OpenBackup(arguments[0], flags.key.key_file, kv::recovery::BackupDigest::kRequired, progress));
  CAIRN_ASSIGN_OR_RETURN(const kv::Revision revision, kv::etcd::ExportBackup(backup, flags.output, progress));
  if (backup.cairn) PrintWarnings(context, backup);
  CAIRN_ASSIGN_OR_RETURN(const auto output, kv::recovery::OpenBackupFile(flags.output));
  CAIRN_ASSIGN_OR_RETURN(auto database, kv::etcd::bolt::BucketReader::Open(*output));
  if (const std::string dropped = kv::etcd::WarningOfDroppedQuotas(database); !dropped.empty())
    context.Err(fmt::format("Warning: {}\n", dropped));
  return context.Write(
      fmt::format("Exported revision {} to {}\n", revision.value(), PrintableName(flags.output)));
}

}  // namespace

constexpr CliCommand kSnapshotExportCommand = {kSnapshotExportUsage,
                                               WithFlags<SnapshotExportFlags, RunSnapshotExport>};

}  // namespace cairn::ctl
