#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "jepsen/cluster/server_log.h"
#include "jepsen/nemesis/nemesis.h"
#include "tests/jepsen/scripted/membership_rules.h"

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

// Waits on behalf of one fault, and meanwhile checks the MembershipRules, that nobody founds a cluster, that
// nobody uses the ID of a lost volume, and that no member is renamed. Every wait fails at the first
// violation. Without --self-managed, the declared size is the number of nodes. Main thread only.
class MembershipObserver {
 public:
  explicit MembershipObserver(TortureCluster& cluster);  // `cluster` must outlive it.

  // Waits until every node is a voter. The rules apply from then on.
  absl::Status Start();
  // The member at `node` may leave, and return with a new ID and an empty store.
  void Release(std::size_t node);
  // The node must do so, because its data is lost. REQUIRES: it is stopped.
  void Retire(std::size_t node);
  // After --force-new-cluster, which removes all other members at once.
  void KeepOnly(std::size_t survivor);

  MembershipRules& rules() { return rules_.value(); }
  // Every wait calls `check` every few milliseconds.
  void set_check(std::function<absl::Status()> check) { check_ = std::move(check); }

  absl::Status Resize(std::size_t size);

  // With `crashes`, syncs are delayed to lengthen the steps.
  absl::Status Await(const std::string& what, absl::FunctionRef<bool()> condition,
                     StepCrashes* crashes = nullptr);
  absl::Status ObserveFor(std::chrono::milliseconds time, StepCrashes* crashes = nullptr);
  // Waits for a sample that begins after the call, which needs a quorum.
  absl::Status AwaitSample();
  // Waits until the first nodes, as many as declared, are the only members, and all vote and serve.
  absl::Status AwaitConvergence(StepCrashes* crashes = nullptr);
  // Starts `nodes`, which have no quorum, and checks that they do not serve.
  absl::Status StartWithoutQuorum(const std::vector<std::size_t>& nodes);

  // By the last sample: whether the member that `node` had at Start() still votes.
  [[nodiscard]] bool KeepsId(std::size_t node) const { return last_.IsVoter(first_ids_.at(node)); }
  [[nodiscard]] bool HasNewVoter(std::size_t node) const;

 private:
  absl::Status Poll(StepCrashes* crashes);
  absl::StatusOr<v1::ResizeResponse> ReadMembership(const kv::client::CallOptions& options);
  absl::Status AddSample(const v1::ResizeResponse& response);
  absl::Status CheckRetiredIds();
  [[nodiscard]] bool HasConverged();
  [[nodiscard]] std::string DescribeLastSample() const;

  TortureCluster& cluster_;
  std::size_t size_ = cluster_.size();
  StepLog steps_{MembershipStepIn};
  std::optional<MembershipRules> rules_;  // Set by Start().
  std::function<absl::Status()> check_;
  std::map<std::size_t, std::uint64_t> first_ids_;
  std::map<std::size_t, RollbackLog::Time> released_at_;
  std::set<std::size_t> retired_;
  MembershipSample last_;
  bool has_new_sample_ = false;  // Whether the last Poll() took one.
  std::chrono::steady_clock::time_point sampled_at_;
  std::chrono::steady_clock::time_point next_sample_;
};

}  // namespace cairn::jepsen
