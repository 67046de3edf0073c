#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/progress.h"
#include "cmd/cairnctl/commands/diagnose/collect_reports.h"
#include "cmd/cairnctl/commands/snapshot/archive_flags.h"
#include "cmd/cairnctl/commands/snapshot/snapshot_file.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/feature/recovery/archive/catalog.h"
#include "kv/feature/recovery/archive/verify.h"
#include "kv/model/stamp.h"
#include "raft/base/status.h"
#include "raft/json/json.h"

namespace cairn::ctl {
namespace {

// The result of `archive status` or `archive verify`.
struct ArchiveReport {
  struct History {
    std::string id;
    kv::recovery::archive::pb::Manifest manifest;
    kv::recovery::archive::Coverage coverage;
  };
  kv::WallTime now;
  bool verified = false;
  std::vector<absl::Status> problems;
  std::vector<History> histories = {};
};

absl::Duration ArchiveLag(const ArchiveReport::History& history, kv::WallTime now) {
  return absl::Milliseconds(
      std::max<std::int64_t>(now.value() - kv::recovery::archive::EndOf(history.manifest).time(), 0));
}

int CountBases(const ArchiveReport::History& history) {
  int bases = 0;
  for (const auto& span : history.manifest.spans()) bases += span.bases_size();
  return bases;
}

bool EndsInGap(const ArchiveReport::History& history) {
  return !history.coverage.ReachesEndOf(history.manifest);
}

std::optional<RestoreNeeds> NeedsOf(const ArchiveReport::History& history) {
  if (history.coverage.program.empty()) return std::nullopt;
  return RestoreNeeds::Of(history.coverage.cluster_version, history.coverage.program);
}

nlohmann::json ArchivedHistoryJson(const ArchiveReport::History& history, kv::WallTime now) {
  const auto set = [](nlohmann::json& object, const std::string& name,
                      const kv::recovery::archive::pb::Position& at) {
    object[name + "_revision"] = at.revision();
    object[name + "_time"] = kv::FormatWallTime(kv::WallTime{at.time()});
  };
  nlohmann::json json = {{"id", history.id},
                         {"cluster_id", fmt::format("{:x}", history.manifest.cluster())},
                         {"lag_seconds", absl::ToDoubleSeconds(ArchiveLag(history, now))},
                         {"bases", CountBases(history)},
                         {"spans", nlohmann::json::array()},
                         {"gaps", nlohmann::json::array()}};
  if (const std::optional<RestoreNeeds> needs = NeedsOf(history)) {
    json["cluster_version"] = needs->cluster_version;
    json["oldest_release"] = needs->oldest_release;
  }
  set(json, "last", kv::recovery::archive::EndOf(history.manifest));
  for (const auto& interval : history.coverage.intervals) {
    if (!json["gaps"].empty()) set(json["gaps"].back(), "before", interval.first);
    nlohmann::json& span = json["spans"].emplace_back();
    set(span, "first", interval.first);
    set(span, "last", interval.last);
    if (&interval != &history.coverage.intervals.back() || EndsInGap(history))
      set(json["gaps"].emplace_back(), "after", interval.last);
  }
  return json;
}

std::string ArchiveText(const ArchiveReport& report) {
  std::string text;
  for (const ArchiveReport::History& history : report.histories) {
    text += fmt::format("History {} of cluster {:x}\n", history.id, history.manifest.cluster());
    for (const auto& interval : history.coverage.intervals) {
      if (&interval != &history.coverage.intervals.front()) text += "  gap\n";
      text += fmt::format("  restorable    {} to {}\n", kv::recovery::archive::Describe(interval.first),
                          kv::recovery::archive::Describe(interval.last));
    }
    if (EndsInGap(history)) text += "  gap           until the next base backup\n";
    text += fmt::format("  base backups  {}\n  lag           {}\n", CountBases(history),
                        absl::FormatDuration(absl::Ceil(ArchiveLag(history, report.now), absl::Seconds(1))));
    if (const std::optional<RestoreNeeds> needs = NeedsOf(history))
      text += fmt::format("  cluster version of the newest state: {}\n", needs->Text());
  }
  for (const absl::Status& problem : report.problems)
    text += fmt::format("Problem: {}\n", PrintableName(MessageOf(problem)));
  if (report.verified && report.problems.empty()) text += "All objects are intact.\n";
  return text;
}

std::string ArchiveJson(const ArchiveReport& report) {
  nlohmann::json json = {{"histories", nlohmann::json::array()}, {"problems", nlohmann::json::array()}};
  for (const auto& history : report.histories)
    json["histories"].push_back(ArchivedHistoryJson(history, report.now));
  for (const absl::Status& problem : report.problems) json["problems"].push_back(MessageOf(problem));
  return DumpJson(json) + "\n";
}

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

// Prefers the leader's, and adds to `problems` why the leader cannot write there.
absl::StatusOr<std::string> ArchiveUrlOfCluster(CommandContext& context,
                                                std::vector<absl::Status>& problems) {
  CAIRN_RETURN_IF_ERROR(context.PrepareClient());
  CAIRN_ASSIGN_OR_RETURN(const v1::DiagnoseResponse cluster, CollectReports(context, {}));
  std::string url;
  for (const v1::MemberReport& member : cluster.members()) {
    const auto& archive = member.details().archive();
    if (url.empty() || archive.writing()) url = archive.url();
    for (const std::string& error : {archive.error(), archive.base_error()}) {
      if (!error.empty())
        problems.push_back(
            absl::UnavailableError(fmt::format("the leader cannot write to {}: {}", archive.url(), error)));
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
  std::vector<absl::Status> write_errors;
  if (flags.url.empty()) {
    CAIRN_ASSIGN_OR_RETURN(flags.url, ArchiveUrlOfCluster(context, write_errors));
  }
  for (const absl::Status& error : write_errors) context.Err(fmt::format("{}\n", MessageOf(error)));
  CAIRN_ASSIGN_OR_RETURN(const auto objects, flags.Open());
  absl::StatusOr<ArchiveReport> report = ExamineArchive(context, *objects, kDepth, flags);
  if (!report.ok()) return Annotate(report.status(), flags.url);
  report->problems.insert(report->problems.end(), write_errors.begin(), write_errors.end());
  CAIRN_RETURN_IF_ERROR(context.Write(format == "json" ? ArchiveJson(*report) : ArchiveText(*report)));
  return report->problems.empty() ? absl::OkStatus() : ExitWith(kDamaged);
}

}  // namespace

constexpr CliCommand kArchiveStatusCommand = {kArchiveStatusUsage,
                                              WithFlags<ArchiveFlags, RunArchive<VerifyDepth::kListing>>};
constexpr CliCommand kArchiveVerifyCommand = {kArchiveVerifyUsage,
                                              WithFlags<ArchiveFlags, RunArchive<VerifyDepth::kContents>>};

}  // namespace cairn::ctl
