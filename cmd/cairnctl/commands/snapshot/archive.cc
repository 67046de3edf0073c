#include <fmt/format.h>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/progress.h"
#include "cmd/cairnctl/commands/diagnose/collect_reports.h"
#include "cmd/cairnctl/commands/snapshot/archive_flags.h"
#include "cmd/cairnctl/output/archive_report.h"
#include "kv/recovery/archive/catalog.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

using kv::recovery::archive::VerifyDepth;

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

absl::StatusOr<ArchiveReport> ExamineArchive(CommandContext& context, kv::recovery::ObjectStore& objects,
                                             VerifyDepth depth, const ArchiveFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const kv::recovery::archive::Catalog catalog,
                         kv::recovery::archive::ReadCatalog(objects));
  CAIRN_ASSIGN_OR_RETURN(const auto histories, catalog.Find(flags.history));
  ArchiveReport report{
      .now = kv::WallTimeNow(), .verified = depth == VerifyDepth::kContents, .problems = catalog.problems};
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

template <VerifyDepth kDepth>
absl::Status RunArchive(CommandContext& context, const Arguments& arguments, ArchiveFlags& flags) {
  const std::string_view path =
      (kDepth == VerifyDepth::kContents ? kArchiveVerifyUsage : kArchiveStatusUsage).path;
  if (!arguments.empty()) return BadArguments(fmt::format("{} takes no arguments; use --archive", path));
  const std::string& format = context.options().format;
  if (format != "simple" && format != "json")
    return BadFeature(fmt::format("{} supports the output formats simple and json", path));
  if (flags.url.empty()) {
    CAIRN_ASSIGN_OR_RETURN(flags.url, ArchiveUrlOfCluster(context));
  }
  CAIRN_ASSIGN_OR_RETURN(const auto objects, flags.Open());
  const absl::StatusOr<ArchiveReport> report = ExamineArchive(context, *objects, kDepth, flags);
  if (!report.ok()) return Annotate(report.status(), flags.url);
  CAIRN_RETURN_IF_ERROR(context.Write(format == "json" ? ArchiveJson(*report) : ArchiveText(*report)));
  return report->problems.empty() ? absl::OkStatus() : ExitWith(kDamaged);
}

}  // namespace

constexpr CliCommand kArchiveStatusCommand = {kArchiveStatusUsage,
                                              WithFlags<ArchiveFlags, RunArchive<VerifyDepth::kListing>>};
constexpr CliCommand kArchiveVerifyCommand = {kArchiveVerifyUsage,
                                              WithFlags<ArchiveFlags, RunArchive<VerifyDepth::kContents>>};

}  // namespace cairn::ctl
