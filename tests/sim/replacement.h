#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <optional>

#include "raft/replica/group.h"

namespace cairn::sim {

class Cluster;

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
