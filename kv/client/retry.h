#pragma once

#include <grpcpp/support/status.h>

#include <chrono>
#include <string_view>

#include "kv/client/failure.h"
#include "raft/base/rng.h"

namespace cairn::kv::client {

// What a call does to the cluster decides what its failure allows.
enum class CallKind {
  kRead,        // Changes nothing: may be asked again, anywhere.
  kRepeatable,  // Changes something, but twice does no more harm than once: may be asked again, too.
  kWrite,       // Must not happen twice.
  kInSession,   // The same, but the cluster knows it when it comes again: may be asked again, too.
  kInSessionOrRepeatable,  // For a Caller: the one where the cluster has sessions, else the other.
};

// What came of one attempt at one endpoint.
struct Attempt {
  grpc::Status status;
  bool sent = true;           // False: no connection could be had, so the server cannot have seen it.
  bool login_failed = false;  // The status is that of the login or probe; the request itself was not sent.
  bool new_token_rejected = false;  // See CallToken::IsNewTokenRejected().
};

enum class Verdict {
  kDone,          // It succeeded.
  kTryElsewhere,  // It failed here, and asking again (here later, or elsewhere) does no harm.
  kTryOthers,     // The same, but this one will go on refusing.
  kGiveUp,        // The answer is final, or asking again could do it twice.
};

// The whole policy, without time. A write is tried again only if it was never sent, or if the server's answer
// says that it was refused before it was proposed.
Verdict Judge(CallKind kind, const Attempt& attempt);

// Whether a failed attempt may have taken effect.
Outcome OutcomeOf(const Attempt& attempt);

// Whether a request in a session was refused because of what the request is. Then no earlier attempt took
// effect either: it would have been answered with that.
bool IsRefusedForGood(const Attempt& attempt);
// Whether a call failed because the cluster does not know the session any more.
bool IsSessionLost(const absl::Status& status);

// Whether a new login can cure `error`: a status message or a watch's cancel reason.
bool IsStaleToken(std::string_view error);
// The same, and the request had a token.
bool IsRejectedToken(std::string_view error);
// A stale or missing token, or a missing permission. The attempt was not applied; an earlier one may have
// been.
bool IsAuthRefusal(std::string_view error);
// Whether a login failed for a reason that no retry changes, such as a wrong password.
bool IsFinalLoginFailure(const grpc::Status& status);

// Whether the failure is the node's (or the way to it) rather than the request's, so that others are better.
bool IsEndpointFailure(const Attempt& attempt);

// Pauses between rounds over all endpoints: they grow from `first` to `last` and vary by a quarter, so that
// many clients of a cluster that comes back do not come back in step.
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
