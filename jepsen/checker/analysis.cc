#include "jepsen/checker/analysis.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "raft/json/json.h"

namespace cairn::jepsen {

void Analysis::Add(Anomaly anomaly) {
  if (++counts_[anomaly.rule] <= kMaxPerRule) anomalies_.push_back(std::move(anomaly));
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
  return std::ranges::contains(header.known_bugs, bug.name);
}

nlohmann::ordered_json WitnessToJson(const HistoryVerdict& verdict) {
  if (verdict.operations.empty()) return nullptr;
  nlohmann::ordered_json operations = nlohmann::ordered_json::array();
  for (const Operation& operation : verdict.operations) {
    operations.push_back(ParseJson<nlohmann::ordered_json>(ToJson(operation)));
  }
  return {{"reason", verdict.explanation}, {"operations", std::move(operations)}, {"blame", verdict.blame}};
}

}  // namespace cairn::jepsen
