#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "raft/base/types.h"
#include "raft/replica/group.h"

namespace cairn::sim {

class Cluster;
class SimProcess;

// Demotes voters, possibly the leader, without waiting between changes, and later promotes them again. One or
// two voters with up-to-date learners expose bugs that count learners in a quorum.
class Demotion {
 public:
  explicit Demotion(Cluster& cluster) : cluster_(cluster) {}

  // REQUIRES: `leader` is up, and !busy().
  void Begin(std::uint64_t leader, const std::vector<std::uint64_t>& members);
  // Retries until all demoted members are voters again.
  void End();
  [[nodiscard]] bool busy() const { return !members_.empty(); }

 private:
  void Step(std::uint64_t round);
  void Promote(std::uint64_t leader);
  void ProposeRoleChange(SimProcess& leader, raft::MembershipStep::Kind kind, std::uint64_t member);

  Cluster& cluster_;
  std::vector<std::uint64_t> members_;
  std::uint64_t round_ = 0;  // Finished rounds; their pending steps are ignored.
  // Each request owns a share until it has its result, or its process has crashed.
  std::shared_ptr<int> open_requests_ = std::make_shared<int>();
};

// Replaces a member as an operator would: adds a learner on a new machine, then promotes it and removes the
// old member, in two changes or one joint change. Retries until done.
class Replacement {
 public:
  explicit Replacement(Cluster& cluster) : cluster_(cluster) {}

  // Retires the old machine immediately. REQUIRES: !busy(), or Reserve() was called.
  void Replace(std::uint64_t old);
  // The machine works until its member is removed. REQUIRES: !busy().
  void Move(std::uint64_t old);
  // Becomes busy ahead of a later Replace(). REQUIRES: !busy().
  void Reserve() { reserved_ = true; }
  [[nodiscard]] bool busy() const { return old_.has_value() || reserved_; }
  [[nodiscard]] std::uint64_t done() const { return done_; }

 private:
  void Begin(std::uint64_t old);
  void ScheduleStep();
  void Step();
  void Advance(std::uint64_t leader);
  void ProposeChange(std::uint64_t leader, absl::StatusOr<raft::MembershipChange> change);

  Cluster& cluster_;
  bool reserved_ = false;
  std::optional<std::uint64_t> old_;
  std::uint64_t fresh_ = 0;
  bool joint_ = false;
  std::uint64_t done_ = 0;
};

}  // namespace cairn::sim
