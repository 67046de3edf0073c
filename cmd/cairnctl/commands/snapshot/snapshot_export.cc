#include <fmt/format.h>

#include <memory>
#include <string>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/interrupt_handler.h"
#include "cmd/cairnctl/commands/snapshot/progress_lines.h"
#include "cmd/cairnctl/commands/snapshot/snapshot_warning.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/etcd/format/export_backup.h"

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

class SnapshotExportCommand final : public Command {
 public:
  const Usage& usage() const override { return kSnapshotExportUsage; }
  void AddFlags(FlagSet& flags) override {
    flags.Add("output", &output_, "the file to create; it must not exist");
  }

  int Run(CommandContext& context, const FlagSet::Parsed& parsed) override {
    if (parsed.arguments.size() != 1 || output_.empty()) {
      return context.Fail(BadArguments("snapshot export requires exactly one argument, and --output"));
    }
    const InterruptHandler interrupt;
    const absl::StatusOr<kv::Revision> revision =
        kv::etcd::ExportBackup(parsed.arguments[0], output_, ProgressLines(context, interrupt.token()));
    if (!revision.ok()) return context.Fail(revision.status());
    MaybePrintSnapshotWarning(context, parsed.arguments[0]);
    WarnOfDroppedQuotas(context, output_);
    return context.Out(
        fmt::format("Exported revision {} to {}\n", revision->value(), PrintableName(output_)));
  }

 private:
  std::string output_;
};

}  // namespace

std::unique_ptr<Command> NewSnapshotExportCommand() { return std::make_unique<SnapshotExportCommand>(); }

}  // namespace cairn::ctl
