#include <fmt/format.h>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/diagnose/collect_reports.h"
#include "cmd/cairnctl/commands/snapshot/archive_flags.h"
#include "cmd/cairnctl/commands/snapshot/progress_lines.h"
#include "cmd/cairnctl/output/archive_report.h"
#include "kv/recovery/archive/catalog.h"

namespace cairn::ctl {
namespace {

constexpr Usage kArchiveStatusUsage = {
    .path = "archive status",
    .arguments = "",
    .summary = "Shows which moments an archive can restore, its lag and its gaps",
    .details =
        "Lists the archive's objects, with this host's credentials. Without --archive, it asks the cluster\n"
        "for the URL. Exit code 6: an object is missing, or the newest state cannot be restored.",
    .examples =
        "cairnctl archive status\n"
        "cairnctl archive status --archive s3://bucket/prod -w json",
};

constexpr Usage kArchiveVerifyUsage = {
    .path = "archive verify",
    .arguments = "",
    .summary = "Reads every object of an archive, and shows what can be restored",
    .details =
        "Checks all checksums, and that no revision is missing. Without --archive, it asks the cluster for\n"
        "the URL. Exit code 6: an object is missing or damaged, or the newest state cannot be restored.",
    .examples = "cairnctl archive verify --archive file:///mnt/backup",
};

// Prefers the leader's, and prints why the leader cannot write there.
absl::StatusOr<std::string> ArchiveUrlOfCluster(CommandContext& context) {
  CAIRN_RETURN_IF_ERROR(context.PrepareClient());
  CAIRN_ASSIGN_OR_RETURN(const v1::DiagnoseResponse cluster, CollectReports(context, {}));
  std::string url;
  for (const v1::MemberReport& member : cluster.members()) {
    const auto& archive = member.details().archive();
    if (url.empty() || archive.writing()) url = archive.url();
    for (const std::string& error : {archive.error(), archive.base_error()}) {
      if (!error.empty())
        context.Err(fmt::format("the leader cannot write to {}: {}\n", archive.url(), error));
    }
  }
  if (url.empty()) return absl::NotFoundError("no member reports an archive; name one with --archive");
  return url;
}

class ArchiveCommand final : public Command {
 public:
  explicit ArchiveCommand(bool verify) : verify_(verify) {}

  const Usage& usage() const override { return verify_ ? kArchiveVerifyUsage : kArchiveStatusUsage; }
  void AddFlags(FlagSet& flags) override { archive_.AddTo(flags); }

  int Run(CommandContext& context, const FlagSet::Parsed& parsed) override {
    if (!parsed.arguments.empty())
      return context.Fail(BadArguments(fmt::format("{} takes no arguments; use --archive", usage().path)));
    const std::string& format = context.options().format;
    if (format != "simple" && format != "json")
      return context.Fail(
          BadFeature(fmt::format("{} supports the output formats simple and json", usage().path)));
    if (archive_.url.empty()) {
      const absl::StatusOr<std::string> url = ArchiveUrlOfCluster(context);
      if (!url.ok()) return context.Fail(url.status());
      archive_.url = *url;
    }
    const auto objects = archive_.Open();
    if (!objects.ok()) return context.Fail(objects.status());
    const absl::StatusOr<ArchiveReport> report = Examine(context, **objects);
    if (!report.ok()) return context.Fail(Annotate(report.status(), archive_.url));
    const ExitCode shown = context.Out(format == "json" ? ArchiveJson(*report) : ArchiveText(*report));
    return shown != kSuccess || report->problems.empty() ? shown : kDamaged;
  }

 private:
  absl::StatusOr<ArchiveReport> Examine(CommandContext& context, kv::recovery::ObjectStore& objects) const {
    CAIRN_ASSIGN_OR_RETURN(const kv::recovery::archive::Catalog catalog,
                           kv::recovery::archive::ReadCatalog(objects));
    CAIRN_ASSIGN_OR_RETURN(const auto histories, catalog.Find(archive_.history));
    ArchiveReport report{.now = kv::WallTimeNow(), .verified = verify_, .problems = catalog.problems};
    const auto depth = verify_ ? kv::recovery::archive::VerifyDepth::kContents
                               : kv::recovery::archive::VerifyDepth::kListing;
    for (const auto* history : histories) {
      CAIRN_ASSIGN_OR_RETURN(
          const kv::recovery::archive::Coverage coverage,
          kv::recovery::archive::VerifyHistory(objects, *history, ProgressLines(context), depth));
      report.histories.push_back({.id = catalog.IdOf(*history), .manifest = *history, .coverage = coverage});
      report.problems.insert(report.problems.end(), coverage.problems.begin(), coverage.problems.end());
    }
    // An older history may have ended in a gap for good.
    if (const auto& newest = report.histories.front(); !newest.coverage.ReachesEndOf(newest.manifest)) {
      report.problems.push_back(
          absl::DataLossError(fmt::format("{} of history {} {} be restored until a base backup succeeds",
                                          newest.coverage.intervals.empty() ? "no state" : "the newest state",
                                          newest.id, newest.coverage.intervals.empty() ? "can" : "cannot")));
    }
    return report;
  }

  const bool verify_;
  ArchiveFlags archive_;
};

}  // namespace

std::unique_ptr<Command> NewArchiveStatusCommand() { return std::make_unique<ArchiveCommand>(false); }
std::unique_ptr<Command> NewArchiveVerifyCommand() { return std::make_unique<ArchiveCommand>(true); }

}  // namespace cairn::ctl
