#include "jepsen/checker/analysis.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace cairn::jepsen {

void Analysis::Add(Anomaly anomaly) {
  if (++counts_[anomaly.rule] <= kMaxPerRule) anomalies_.push_back(std::move(anomaly));
}

void Analysis::Append(Analysis other) {
  // The counts include anomalies that `other` did not keep.
  for (const auto& [rule, count] : other.counts_) counts_[rule] += count;
  for (const auto& [words, count] : other.tolerated_) tolerated_[words] += count;
  for (Anomaly& anomaly : other.anomalies_) anomalies_.push_back(std::move(anomaly));
  for (std::string& note : other.notes_) notes_.push_back(std::move(note));
}

std::string Seconds(std::int64_t nanoseconds) {
  if (nanoseconds == kNever) return "never";
  // Rounded for readability; the witness has the exact times.
  return fmt::format("{:.3f} s", static_cast<double>(nanoseconds) / 1e9);
}

std::string Describe(const Call& call) {
  if (!call.ok())
    return fmt::format("process {} from {}, outcome unknown", call.process, Seconds(call.start));
  return fmt::format("process {} from {} to {}", call.process, Seconds(call.start), Seconds(call.end));
}

std::vector<std::string> KnownBugsOf(std::string_view target) {
  std::vector<std::string> names;
  for (const KnownBug& bug : {kCompactionHidesDeletions, kProgressAheadOfEvents, kProgressBehindEvents,
                              kStaleMemberLists, kFaultsLoseRenewals, kWatchOutlivesPermission}) {
    if (bug.target == target) names.emplace_back(bug.name);
  }
  return names;
}

bool IsKnown(const KnownBug& bug, const Header& header) {
  return std::ranges::find(header.known_bugs, bug.name) != header.known_bugs.end();
}

}  // namespace cairn::jepsen
