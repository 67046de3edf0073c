#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>

#include <chrono>
#include <stop_token>
#include <string>

#include "kv/api/async/worker.h"
#include "kv/membership/managed/controller.h"
#include "kv/membership/managed/join_credentials.h"
#include "kv/membership/member_changes.h"
#include "kv/node/parts/part.h"
#include "kv/telemetry/log/limited_warning.h"

namespace cairn::kv::node {

// Runs the MembershipController while this member leads: checks applicants, and makes the changes.
// Thread-safe; no call blocks.
class LeaderDuties {
 public:
  LeaderDuties(const PartContext& member, MemberChanges& changes) : member_(member), changes_(changes) {}

  void Step();
  void ServeEnroll(raft::UnaryRequest request);
  void Stop() { stop_.request_stop(); }

  // As in MembershipController.
  void NoteRunning(raft::NodeId id);
  [[nodiscard]] bool ShouldRejoin(const ClusterView& view, raft::NodeId id) const;
  [[nodiscard]] std::string obstacle() const;

 private:
  // A follower that lacks the entry `confirmed` does not count as healthy.
  void Observe(const ClusterView& view, raft::Index confirmed = {}) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  MembershipController::Action PlanNext(const ClusterView& view, raft::Index confirmed = {});
  [[nodiscard]] bool HasAction(raft::Index confirmed = {});
  void ExecuteNext();
  [[nodiscard]] absl::Status CheckClaims(const v1::EnrollRequest& request) const;
  [[nodiscard]] absl::Status CheckAddresses(const v1::EnrollRequest& request) const;
  absl::StatusOr<v1::EnrollResponse> Enroll(const v1::EnrollRequest& request);

  const PartContext& member_;
  MemberChanges& changes_;
  const JoinCredentials credentials_{member_.settings};
  const raft::TlsCredentialsFor tls_ = member_.tls.outbound();
  std::stop_source stop_;
  LimitedWarning denied_{"rejected a member that asked to join"};

  mutable absl::Mutex mu_;
  MembershipController controller_ ABSL_GUARDED_BY(mu_);
  std::string obstacle_ ABSL_GUARDED_BY(mu_);
  std::chrono::steady_clock::time_point next_transfer_;  // Used only by `changer_`.

  api::Worker changer_{1};
  api::Worker enroller_{16, 4};
};

}  // namespace cairn::kv::node
