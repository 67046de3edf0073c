#pragma once

#include <cstdint>
#include <deque>
#include <set>
#include <string>
#include <string_view>

#include "tests/sim/fault_schedule.h"
#include "tests/sim/managed/managed_host.h"

namespace cairn::sim {

[[nodiscard]] Payload DeclareSizeCommand(std::uint64_t size, bool initial);

// The hosts of a self-managed cluster, and their faults. There is one for each voter of the largest size, and
// one that takes a running member's name. All have --initial-cluster-state=new.
class ManagedCluster {
 public:
  static constexpr SimClock::Micros kCrashWindow = 8 * kMillisecond;

  // The machines of `cluster`, none of which has started, are the founders. It must not run after this ends.
  explicit ManagedCluster(Cluster& cluster);

  // From now until HealAndConverge(), responses get lost and members crash at the steps of a change.
  void BeginFaults() { has_faults_ = true; }
  SimClock::Event Inject(const Fault& fault);  // Returns the action that ends it, if any.
  // Asserts that exactly the declared voters soon run. False if wipes have taken the quorum, as when one
  // races with a shrink.
  [[nodiscard]] bool HealAndConverge();
  // Wipes all hosts but one, and asserts that they wait. REQUIRES: it has converged.
  void LoseMajority();
  [[nodiscard]] const std::set<std::string>& reached() const { return reached_; }

  // --- For the hosts ---

  [[nodiscard]] Cluster& cluster() { return cluster_; }
  [[nodiscard]] std::uint64_t founders() const { return founders_; }
  [[nodiscard]] std::set<std::string> ListedUrls() const;  // --initial-cluster
  [[nodiscard]] ManagedHost& HostAt(const std::string& url);
  [[nodiscard]] ManagedHost* HostOf(std::uint64_t id);  // Null if none has that member's files.
  [[nodiscard]] bool LosesResponse(std::uint64_t one_in);
  // May crash the leader or `subject` within kCrashWindow. Does nothing if that is null.
  void MaybeCrashAt(std::string_view step, ManagedHost* subject);
  // May stall the followers' disks until the change has timed out, and the leader's applier for longer.
  void MaybeDelayChange(std::uint64_t leader);
  void Note(std::string situation) { reached_.insert(std::move(situation)); }

 private:
  void Resize(std::uint64_t size);
  void StartDuplicate(std::uint64_t choice);
  void ListAllHosts();
  void RestartWaitingHosts();
  void Wipe(ManagedHost& host);
  [[nodiscard]] raft::MemberConfig NewestConfig();
  [[nodiscard]] bool CanSpare(const ManagedHost& host);
  [[nodiscard]] bool HasConverged();
  [[nodiscard]] std::string Describe() const;

  Cluster& cluster_;
  const std::uint64_t founders_;
  const std::uint64_t size_max_;
  std::uint64_t listed_ = founders_;
  std::deque<ManagedHost> hosts_;  // The duplicate, once it has started, is the last.
  std::set<std::uint64_t> wiped_;  // Member IDs.
  bool has_faults_ = false;
  std::set<std::string> reached_;
};

}  // namespace cairn::sim
