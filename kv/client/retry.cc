#include "kv/client/retry.h"

#include <algorithm>
#include <string>

#include "raft/base/status.h"

namespace cairn::kv::client {
namespace {

bool CertainlyNotProposed(const Attempt& attempt) {
  using enum ServerError;
  const ServerError error = ErrorOf(attempt.status);
  return !attempt.sent || error == kNotConnected || error == kNoLeader || error == kTooManyRequests ||
         error == kAskAnother || error == kSessionFull;
}

bool FailedAuth(const Attempt& attempt) {
  return attempt.login_failed || IsAuthRefusal(ErrorOf(attempt.status));
}

}  // namespace

Verdict Judge(CallKind kind, const Attempt& attempt) {
  if (attempt.sent && attempt.status.ok()) return Verdict::kDone;
  const ServerError error = ErrorOf(attempt.status);
  if (error == ServerError::kLearner) return Verdict::kTryOthers;  // A learner may be among the endpoints.
  if (CertainlyNotProposed(attempt)) return Verdict::kTryElsewhere;
  if (attempt.new_token_rejected) {
    // A partitioned member never learns of the token, whereas a burst of auth changes is transient.
    return error == ServerError::kInvalidToken ? Verdict::kTryOthers : Verdict::kTryElsewhere;
  }
  if (attempt.login_failed && IsRejectedToken(error)) {
    return Verdict::kTryElsewhere;  // An auth change came between the password check and the token.
  }
  if (attempt.login_failed && attempt.status.error_code() == grpc::StatusCode::CANCELLED) {
    return Verdict::kTryElsewhere;  // The member is shutting down.
  }
  if (kind == CallKind::kWrite && !attempt.login_failed) return Verdict::kGiveUp;
  if (kind == CallKind::kInSession && error == ServerError::kTookEffect) return Verdict::kGiveUp;
  switch (attempt.status.error_code()) {
    case grpc::StatusCode::UNAVAILABLE:
    case grpc::StatusCode::DEADLINE_EXCEEDED:  // The caller checks the overall deadline.
      return Verdict::kTryElsewhere;
    default:
      return Verdict::kGiveUp;
  }
}

Outcome OutcomeOf(const Attempt& attempt) {
  if (CertainlyNotProposed(attempt) || FailedAuth(attempt) ||
      ErrorOf(attempt.status) == ServerError::kRefused)
    return Outcome::kNotApplied;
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
  using enum ServerError;
  // These concern the member or the session, so an earlier attempt may have taken effect.
  const ServerError error = ErrorOf(attempt.status);
  if (error == kLearner || error == kRefused || error == kSessionNotFound || error == kSequenceAcknowledged ||
      error == kSequenceOutOfOrder)
    return false;
  return !attempt.status.ok() && OutcomeOf(attempt) == Outcome::kNotApplied &&
         !CertainlyNotProposed(attempt) && !FailedAuth(attempt);
}

bool IsSessionLost(const absl::Status& status) { return ErrorOf(status) == ServerError::kSessionNotFound; }

bool IsFinalLoginFailure(const grpc::Status& status) {
  return Judge(CallKind::kRead, {.status = status, .login_failed = true}) == Verdict::kGiveUp;
}

bool IsWorthResuming(const grpc::Status& status) {
  const ServerError error = ErrorOf(status);
  // The successor of a member is a learner until it has caught up.
  if (error == ServerError::kLearner || error == ServerError::kSequenceOutOfOrder) return true;
  switch (status.error_code()) {
    case grpc::StatusCode::OK:  // Only the client ends a stream normally.
    case grpc::StatusCode::UNAVAILABLE:
    case grpc::StatusCode::INTERNAL:
    case grpc::StatusCode::UNKNOWN:
    case grpc::StatusCode::CANCELLED:
    case grpc::StatusCode::ABORTED:
    case grpc::StatusCode::DEADLINE_EXCEEDED:
    case grpc::StatusCode::RESOURCE_EXHAUSTED:
      return !IsAuthRefusal(error) && error != ServerError::kTooLarge;
    default:
      return false;
  }
}

bool IsEndpointFailure(const Attempt& attempt) {
  if (!attempt.sent || attempt.new_token_rejected) return true;
  const ServerError error = ErrorOf(attempt.status);
  return error == ServerError::kTooManyRequests || error == ServerError::kLearner ||
         attempt.status.error_code() == grpc::StatusCode::UNAVAILABLE ||
         attempt.status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED;
}

bool IsTransient(const absl::Status& status) {
  Attempt attempt;
  attempt.sent = true;
  attempt.status = {static_cast<grpc::StatusCode>(status.code()), std::string(MessageOf(status))};
  const Verdict verdict = Judge(CallKind::kRead, attempt);
  return verdict == Verdict::kTryElsewhere || verdict == Verdict::kTryOthers || IsSessionLost(status);
}

bool HalveIfTooLarge(const absl::Status& status, std::int64_t& count) {
  // etcd can report overload with the same code.
  if (!absl::IsResourceExhausted(status) || IsTransient(status) || count <= 1) return false;
  count /= 2;
  return true;
}

std::chrono::milliseconds Backoff::Next() {
  const std::chrono::milliseconds base = Bounded(next_);
  next_ = std::min(options_.last, base * 2);
  const auto quarter = static_cast<std::uint64_t>(base.count() / 4);
  return base - std::chrono::milliseconds(quarter) + std::chrono::milliseconds(rng_.Below(2 * quarter + 1));
}

}  // namespace cairn::kv::client
