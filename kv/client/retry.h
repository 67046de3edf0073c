#pragma once

#include <grpcpp/support/status.h>

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "kv/client/failure.h"
#include "kv/client/server_error.h"
#include "raft/base/rng.h"

namespace cairn::kv::client {

using SteadyTime = std::chrono::steady_clock::time_point;

// Shortens a timeout such as milliseconds::max() to ten years, so that adding it to a time cannot overflow.
constexpr std::chrono::milliseconds Bounded(std::chrono::milliseconds timeout) {
  return std::min<std::chrono::milliseconds>(timeout, std::chrono::years(10));
}

// A call's effect, which determines whether it may be retried.
enum class CallKind {
  kRead,                   // No effect; safe to retry.
  kRepeatable,             // Idempotent; safe to retry.
  kWrite,                  // Must not happen twice.
  kInSession,              // A write that the cluster deduplicates; safe to retry.
  kInSessionOrRepeatable,  // For Caller: kInSession if the cluster has sessions, else kRepeatable.
};

// The result of one attempt at one endpoint.
struct Attempt {
  grpc::Status status;
  bool sent = true;  // False if connecting failed, so the server never saw the request.
  bool connect_timed_out = false;
  bool login_failed = false;  // The status is that of the login or probe; the request itself was not sent.
  bool new_token_rejected = false;  // See CallToken::IsNewTokenRejected().
};

enum class Verdict {
  kDone,          // The attempt succeeded.
  kTryElsewhere,  // Safe to retry, on another endpoint or later on this one.
  kTryOthers,     // Safe to retry, but this endpoint will keep rejecting it.
  kGiveUp,        // The error is final, or a retry could apply the request twice.
};

// The retry policy, apart from timing. A kWrite is retried only if it was never sent, or was rejected before
// it was proposed.
Verdict Judge(CallKind kind, const Attempt& attempt);

// Whether a failed attempt may have taken effect.
Outcome OutcomeOf(const Attempt& attempt);

// Whether a request in a session was rejected for its content. Then no earlier attempt took effect either, or
// the session would have returned that attempt's result.
bool IsRefusedForGood(const Attempt& attempt);
// Whether a call failed because the cluster does not know the session any more.
bool IsSessionLost(const absl::Status& status);

// Whether a login failed for a reason that no retry changes, such as a wrong password.
bool IsFinalLoginFailure(const grpc::Status& status);

// Whether a stream that ended with `status` may work on another member, or later.
bool IsWorthResuming(const grpc::Status& status);

// Whether the member or its connection caused the failure, rather than the request.
bool IsEndpointFailure(const Attempt& attempt);

// Whether a call that is safe to repeat may succeed later: after an outage, a timeout or overload.
bool IsTransient(const absl::Status& status);

// If a read of `count` items was rejected as too large and can be smaller, halves `count` and returns true.
bool HalveIfTooLarge(const absl::Status& status, std::int64_t& count);

// Exponential backoff between rounds over all endpoints, from `first` to `last`. Jitter of ±25% keeps clients
// from retrying in step after an outage.
class Backoff {
 public:
  struct Options {
    std::chrono::milliseconds first{25};
    std::chrono::milliseconds last{400};
  };

  Backoff(Options options, std::uint64_t seed) : options_(options), next_(options.first), rng_(seed) {}

  std::chrono::milliseconds Next();
  void Reset() { next_ = options_.first; }

 private:
  Options options_;
  std::chrono::milliseconds next_;
  Rng rng_;
};

}  // namespace cairn::kv::client
