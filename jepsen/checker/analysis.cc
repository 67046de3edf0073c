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

std::string_view GuaranteeOf(std::string_view check) {
  static const auto& guarantees = *new std::map<std::string_view, std::string_view>{
      {"linearizable",
       "Each operation on a key took effect at one moment between its request and its response."},
      {"strictly serializable lists",
       "Transactions on several lists ran as if one by one, in real-time order."},
      {"strictly serializable transfers",
       "No transfer was lost or seen in part, and each read had the right total."},
      {"linearizable sets", "A range read had every acknowledged element, and none that was never added."},
      {"API contracts", "Each tested rule of the API gave an allowed result, also after restarts."},
      {"unique numbers", "No two increments of a counter returned the same number, and none was lost."},
      {"serializable reads", "Each local read and snapshot showed a state that the cluster really had."},
      {"watches", "Watches delivered each change once and in order."},
      {"leases", "No lease ended before its time, outlived it by much, or came back."},
      {"fenced locks", "Fencing tokens rose, and no former holder's write took effect."},
      {"locks", "No two clients acted as the holder of one lock at once."},
      {"access control", "Each request was allowed or denied by the permissions of its time."},
      {"linearizable list of members",
       "Each list of members had all changes that were acknowledged before it."},
      {"monotonic revisions", "No member's revision went back, beyond what a crash may undo."},
  };
  const auto found = guarantees.find(check);
  return found == guarantees.end() ? "" : found->second;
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
