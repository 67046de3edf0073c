#pragma once

#include <optional>
#include <string>
#include <utility>

#include "kv/api/rpc/call_state.h"

namespace cairn::kv::api {

// Authenticates, authorizes and audits a unary call.
class CallAuth {
 public:
  explicit CallAuth(const CallState& call) : call_(call) {}

  // Identifies the caller and checks the method's row of the access table. Returns nullopt if this member's
  // auth state may be stale: repeat it after a read barrier.
  std::optional<absl::Status> Authenticate(bool after_barrier) {
    AccessControl::AuthResult result = access().Authenticate(call_.context);
    if (result.may_be_stale && !after_barrier &&
        (result.login_pending || call_.backend.deps.group.has_leader()))
      return std::nullopt;
    caller_ = std::move(result.caller);
    audited_request_ = access().DescribeForAudit(call_.method, call_.request.view);
    return std::move(result.status);
  }

  absl::Status Authorize(Requirement requirement) {
    return access().Check(caller_, RuleFor(call_.method).level, requirement_.emplace(std::move(requirement)));
  }

  // Repeats a read's check once its response is built, so that it reveals nothing written after a revocation.
  // If a handler should have called Authorize() and did not, all users but root are denied.
  absl::Status Reauthorize() {
    if (call_.proposed_as_caller ||
        (RuleFor(call_.method).level != AccessLevel::kPermission && !requirement_))
      return absl::OkStatus();
    return Authorize(std::move(requirement_).value_or(nullptr));
  }

  void Audit(const absl::Status& status, std::string_view key) const {
    if (decided())
      access().Record(RuleFor(call_.method), caller_, call_.context.connection->address, status,
                      *audited_request_, key);
  }

  [[nodiscard]] const CallerIdentity& caller() const { return caller_; }
  // Whether Authenticate() has returned a status.
  [[nodiscard]] bool decided() const { return audited_request_.has_value(); }

 private:
  [[nodiscard]] AccessControl& access() const { return call_.backend.access; }

  const CallState& call_;
  CallerIdentity caller_;
  std::optional<Requirement> requirement_;
  std::optional<std::string> audited_request_;
};

}  // namespace cairn::kv::api
