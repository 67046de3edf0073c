#include "cmd/cairnctl/output/archive_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "cmd/cairnctl/output/go_text.h"
#include "kv/recovery/archive/catalog.h"

namespace cairn::ctl {
namespace {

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

}  // namespace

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
  return json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
}

}  // namespace cairn::ctl
