#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <functional>
#include <stop_token>
#include <string>

#include "kv/api/async/worker.h"
#include "kv/membership/join_credentials.h"
#include "kv/membership/member_changes.h"
#include "kv/node/parts/part.h"
#include "kv/supervisor/controller.h"
#include "kv/telemetry/log/log.h"

namespace cairn::kv::node {

// Serves Enrollment.Enroll on the leader: verifies an applicant's claims, and makes the change that the
// supervisor plans for it. Thread-safe; no call blocks.
class EnrollmentService {
 public:
  using Enrollment = supervisor::MembershipController::Enrollment;
  struct Hooks {
    std::function<absl::StatusOr<Enrollment>(const ClusterView&, const supervisor::Applicant&)> plan;
    std::function<void(const Enrollment&)> on_made;
  };

  EnrollmentService(const PartContext& member, MemberChanges& changes, Hooks hooks)
      : member_(member), changes_(changes), hooks_(std::move(hooks)) {}

  void Serve(raft::UnaryRequest request);
  void Stop() { stop_.request_stop(); }

 private:
  [[nodiscard]] absl::Status CheckClaims(const v1::EnrollRequest& request) const;
  [[nodiscard]] absl::Status CheckAddresses(const v1::EnrollRequest& request) const;
  absl::StatusOr<v1::EnrollResponse> Enroll(const v1::EnrollRequest& request);

  const PartContext& member_;
  MemberChanges& changes_;
  const Hooks hooks_;
  const JoinCredentials credentials_{member_.settings};
  const raft::TlsCredentialsFor tls_ = member_.tls.outbound();
  std::stop_source stop_;
  LimitedWarning denied_{"rejected a member that asked to join"};
  api::BlockingPool enroller_{16, 4};
};

}  // namespace cairn::kv::node
