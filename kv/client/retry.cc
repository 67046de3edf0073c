#include "kv/client/retry.h"

#include <algorithm>
#include <string_view>

#include "raft/base/status.h"

namespace cairn::kv::client {
namespace {

bool IsRejectionBeforeProposal(const grpc::Status& status) {
  const std::string message = status.error_message();  // By value: a view would dangle.
  return message == "etcdserver: no leader" || message == "etcdserver: too many requests" ||
         message == "etcdserver: the data of this member is damaged, ask another one" ||
         message == "etcdserver: this member is catching up, ask another one" ||
         message == "etcdserver: this member is stalled, ask another one";
}

// A learner rejects most RPCs, but may be among the endpoints.
bool IsRejectionOfLearner(const grpc::Status& status) {
  return status.error_message() == "etcdserver: rpc not supported for learner";
}

// The connection was lost between Connect() and the call, so nothing was sent.
bool IsConnectFailure(const grpc::Status& status) {
  return status.error_code() == grpc::StatusCode::UNAVAILABLE &&
         status.error_message().starts_with("failed to connect to all addresses");
}

// An error about the session, not the request: an earlier attempt may have taken effect.
bool IsRejectionOfSession(const grpc::Status& status) {
  return status.error_message().starts_with("cairn: ");
}

bool IsSessionFull(const grpc::Status& status) {
  return IsRejectionOfSession(status) && status.error_code() == grpc::StatusCode::RESOURCE_EXHAUSTED;
}

// The request was applied, but its result is permanently unavailable.
bool TookEffect(const grpc::Status& status) {
  return status.error_message().starts_with("etcdserver: the request took effect");
}

bool IsOverload(const grpc::Status& status) {
  return status.error_message() == "etcdserver: too many requests";
}

bool CertainlyNotProposed(const Attempt& attempt) {
  return !attempt.sent || IsConnectFailure(attempt.status) || IsRejectionBeforeProposal(attempt.status) ||
         IsSessionFull(attempt.status);
}

bool FailedAuth(const Attempt& attempt) {
  return attempt.login_failed || IsAuthRefusal(attempt.status.error_message());
}

// Strips Go's wrapping of a cancel reason, and the package name: etcd 3.4 sends some errors as "auth: ...".
std::string_view BareError(std::string_view error) {
  constexpr std::string_view kDescription = " desc = ";
  const std::size_t at = error.find(kDescription);
  if (error.starts_with("rpc error: ") && at != std::string_view::npos)
    error.remove_prefix(at + kDescription.size());
  for (const std::string_view package : {"etcdserver: ", "auth: "}) {
    if (error.starts_with(package)) return error.substr(package.size());
  }
  return {};
}

}  // namespace

Verdict Judge(CallKind kind, const Attempt& attempt) {
  if (attempt.sent && attempt.status.ok()) return Verdict::kDone;
  if (IsRejectionOfLearner(attempt.status)) return Verdict::kTryOthers;
  if (CertainlyNotProposed(attempt)) return Verdict::kTryElsewhere;
  if (attempt.new_token_rejected) {
    // A partitioned member never learns of the token, whereas a burst of auth changes is transient.
    const bool unknown = attempt.status.error_message().ends_with("invalid auth token");
    return unknown ? Verdict::kTryOthers : Verdict::kTryElsewhere;
  }
  if (attempt.login_failed && IsRejectedToken(attempt.status.error_message())) {
    return Verdict::kTryElsewhere;  // An auth change came between the password check and the token.
  }
  if (attempt.login_failed && attempt.status.error_code() == grpc::StatusCode::CANCELLED) {
    return Verdict::kTryElsewhere;  // The member is shutting down.
  }
  if (kind == CallKind::kWrite && !attempt.login_failed) return Verdict::kGiveUp;
  if (kind == CallKind::kInSession && TookEffect(attempt.status)) return Verdict::kGiveUp;
  switch (attempt.status.error_code()) {
    case grpc::StatusCode::UNAVAILABLE:
    case grpc::StatusCode::DEADLINE_EXCEEDED:  // The caller checks the overall deadline.
      return Verdict::kTryElsewhere;
    default:
      return Verdict::kGiveUp;
  }
}

Outcome OutcomeOf(const Attempt& attempt) {
  if (CertainlyNotProposed(attempt) || FailedAuth(attempt)) return Outcome::kNotApplied;
  switch (attempt.status.error_code()) {
    case grpc::StatusCode::UNAVAILABLE:
    case grpc::StatusCode::DEADLINE_EXCEEDED:
    case grpc::StatusCode::CANCELLED:
    case grpc::StatusCode::UNKNOWN:
    case grpc::StatusCode::INTERNAL:
      return Outcome::kUnknown;
    default:
      return Outcome::kNotApplied;
  }
}

bool IsRefusedForGood(const Attempt& attempt) {
  return !attempt.status.ok() && OutcomeOf(attempt) == Outcome::kNotApplied &&
         !CertainlyNotProposed(attempt) && !IsRejectionOfLearner(attempt.status) &&
         !IsRejectionOfSession(attempt.status) && !FailedAuth(attempt);
}

bool IsSessionLost(const absl::Status& status) {
  return absl::IsNotFound(status) && MessageOf(status).starts_with("cairn: ");
}

bool IsStaleToken(std::string_view error) {
  return IsRejectedToken(error) || BareError(error) == "user name is empty";
}

bool IsRejectedToken(std::string_view error) {
  const std::string_view bare = BareError(error);
  return bare == "invalid auth token" || bare == "revision of auth store is old" ||
         bare == "revision in header is old";
}

bool IsAuthRefusal(std::string_view error) {
  return IsStaleToken(error) || BareError(error) == "permission denied";
}

bool IsFinalLoginFailure(const grpc::Status& status) {
  return Judge(CallKind::kRead, {.status = status, .login_failed = true}) == Verdict::kGiveUp;
}

bool IsEndpointFailure(const Attempt& attempt) {
  if (!attempt.sent || attempt.new_token_rejected) return true;
  if (IsOverload(attempt.status) || IsRejectionOfLearner(attempt.status)) return true;
  return attempt.status.error_code() == grpc::StatusCode::UNAVAILABLE ||
         attempt.status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED;
}

std::chrono::milliseconds Backoff::Next() {
  const std::chrono::milliseconds base = next_;
  next_ = std::min(options_.last, next_ * 2);
  const auto quarter = static_cast<std::uint64_t>(base.count() / 4);
  return base - std::chrono::milliseconds(quarter) + std::chrono::milliseconds(rng_.Below(2 * quarter + 1));
}

}  // namespace cairn::kv::client
