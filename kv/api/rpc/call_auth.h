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

  // Identifies the caller and checks Method::access. Returns nullopt if this member's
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
    return access().Check(caller_, call_.method.access, requirement_.emplace(std::move(requirement)));
  }

  // Repeats a read's check once its response is built, so that it reveals nothing written after a revocation.
  // If a handler should have called Authorize() and did not, all users but root are denied.
  absl::Status Reauthorize() {
    if (call_.proposed_as_caller || (call_.method.access != AccessLevel::kPermission && !requirement_))
      return absl::OkStatus();
    return Authorize(std::move(requirement_).value_or(nullptr));
  }

  // Call it before the handler, which may free the request.
  void FindAuditedKeys() { audited_keys_ = access().audited_keys().Find(call_.method, call_.request.view); }
  void NoteResponse(Revision revision, const EncodedMessage& body) {
    revision_ = revision;
    if (!audited_keys_.empty() && call_.method.name == "Txn") succeeded_ = TxnSucceeded(body);
  }

  void Audit(const absl::Status& status, std::string_view first_key) const {
    const bool lists_alarms =
        call_.method.name == "Alarm" && !call_.progress.proposed && !auth::IsDenial(status);
    if (!decided() || lists_alarms) return;
    access().Record(call_.context, caller_,
                    {.result = status,
                     .request = *audited_request_,
                     .first_key = first_key,
                     .keys = audited_keys_,
                     .revision = audited_keys_.empty() ? Revision{0} : revision_,
                     .succeeded = status.ok() ? succeeded_ : std::nullopt});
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
  KeyAccesses audited_keys_;
  Revision revision_{0};
  std::optional<bool> succeeded_;
};

}  // namespace cairn::kv::api
