#include "jepsen/nemesis/managed/step_crashes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <utility>

#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

// In the order of a replacement.
constexpr auto kMembershipSteps = std::to_array<std::pair<const char*, const char*>>({
    {"leave", "joins again under a new ID"},
    {"wait", "waiting to join the cluster"},
    {"admit", "admitted a learner"},
    {"join", "joined the cluster as a learner"},
    {"snapshot", "a snapshot has replaced the state"},
    {"remove", "removed a member"},
    {"promote", "promoted a learner"},
});

}  // namespace

std::string MembershipStepIn(std::string_view line) {
  if (line.find("founding a new cluster") != std::string_view::npos) return "found";
  for (const auto& [step, words] : kMembershipSteps) {
    if (line.find(words) != std::string_view::npos) return step;
  }
  return "";
}

StepCrashes::StepCrashes(TortureCluster& cluster, std::size_t joiner, std::uint64_t seed)
    : cluster_(cluster), joiner_(joiner), rng_(seed) {
  for (std::size_t node = 0; node < cluster.size(); ++node) {
    log_.Follow(cluster.node(node).config().log);
    elections_.Follow(cluster.node(node).config().log);
  }
}

absl::Status StepCrashes::Poll(bool joint) {
  std::string latest;
  for (const auto& [step, words] : kMembershipSteps) {
    if (!passed_.contains(step) && log_.Find(step)) passed_.insert(latest = step);
  }
  if (joint && passed_.insert("joint").second) latest = "joint";
  return latest.empty() ? absl::OkStatus() : MaybeCrashAt(latest);
}

absl::Status StepCrashes::MaybeCrashAt(const std::string& step) {
  if (rng_.Chance(1, 2)) return absl::OkStatus();
  const std::uint64_t dice = rng_.Below(5);
  const std::string_view whom = dice == 0 ? "all" : (dice <= 2 ? "joiner" : "leader");
  std::vector<std::size_t> victims;
  for (std::size_t node = 0; node < cluster_.size(); ++node) {
    // A member that the fault has stopped stays down.
    if (!cluster_.node(node).running()) continue;
    if (whom == "all" || (whom == "joiner" ? node == joiner_ : elections_.Current(node) == "leads"))
      victims.push_back(node);
  }
  if (victims.empty()) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(cluster_.CheckAlive());
  cluster_.Kill(victims);
  crashes_.push_back(fmt::format("{} killed at {}", whom, step));
  SkipSteps();
  for (const std::size_t node : victims) CAIRN_RETURN_IF_ERROR(cluster_.Start(node));
  return absl::OkStatus();
}

std::string StepCrashes::description() const { return fmt::to_string(fmt::join(crashes_, ", ")); }

// The logs tell the leader without delay; a Status call may take longer than the step.
std::string StepCrashes::RoleIn(std::string_view line) {
  if (LeaderIn(line).empty()) return "";
  return WordAfter(line, " leading leader=").empty() ? "follows" : "leads";
}

}  // namespace cairn::jepsen
