#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "jepsen/cluster/server_log.h"
#include "jepsen/nemesis/nemesis.h"

namespace cairn::jepsen {

// For StepLog: "found", or a step of a membership change.
std::string MembershipStepIn(std::string_view line);

// The first time that a membership change reaches a step, may kill the joiner, the leader or all, and
// restarts them at once.
class StepCrashes {
 public:
  // `cluster` must outlive it.
  StepCrashes(TortureCluster& cluster, std::size_t joiner, std::uint64_t seed);

  void SkipSteps() { log_.Skip(); }  // Ignores those that are logged already.
  // Call every few milliseconds. `joint`: the joiner and its predecessor are both voters, which no log tells.
  absl::Status Poll(bool joint);
  // For a step that the caller has observed.
  absl::Status MaybeCrashAt(const std::string& step);

  [[nodiscard]] std::string description() const;  // "leader killed at admit, all killed at join"

 private:
  static std::string RoleIn(std::string_view line);

  TortureCluster& cluster_;
  const std::size_t joiner_;
  Rng rng_;
  StepLog log_{MembershipStepIn};
  StepLog elections_{RoleIn};
  std::set<std::string> passed_;
  std::vector<std::string> crashes_;
};

}  // namespace cairn::jepsen
