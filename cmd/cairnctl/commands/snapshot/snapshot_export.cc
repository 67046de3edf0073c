#include <fmt/format.h>

#include <string>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/progress.h"
#include "cmd/cairnctl/cli/signals.h"
#include "cmd/cairnctl/commands/snapshot/snapshot_file.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/etcd/format/export_backup.h"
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

  void AddTo(FlagSet& flags) { flags.Add("output", &output, "the file to create; it must not exist"); }
};

absl::Status RunSnapshotExport(CommandContext& context, const Arguments& arguments,
                               const SnapshotExportFlags& flags) {
  if (arguments.size() != 1 || flags.output.empty()) {
    return BadArguments("snapshot export requires exactly one argument, and --output");
  }
  if (flags.output == "-")
    return BadArguments("--output needs a file, because etcd's format is not written in order");
  const InterruptHandler interrupt;
  CAIRN_ASSIGN_OR_RETURN(
      const kv::Revision revision,
      kv::etcd::ExportBackup(arguments[0], flags.output, ProgressLines(context, interrupt.token())));
  MaybePrintSnapshotWarning(context, arguments[0]);
  WarnOfDroppedQuotas(context, flags.output);
  return context.Write(
      fmt::format("Exported revision {} to {}\n", revision.value(), PrintableName(flags.output)));
}

}  // namespace

constexpr CliCommand kSnapshotExportCommand = {kSnapshotExportUsage,
                                               WithFlags<SnapshotExportFlags, RunSnapshotExport>};

}  // namespace cairn::ctl
