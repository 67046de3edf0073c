#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>
#include <grpcpp/client_context.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <set>

#include "kv/client/retry.h"

namespace cairn::kv::client {

inline constexpr std::chrono::seconds kMinSessionTtl{30};
// The TTL of a session for calls with this timeout.
std::chrono::seconds SessionTtlFor(std::chrono::milliseconds timeout);

// The sequence numbers of one server session (proto/cairn/session.proto). A write takes a number, uses it for
// all attempts, and returns it after the last. Thread-safe.
class SessionNumbers {
 public:
  // The request to open the session was sent at `opened`.
  SessionNumbers(std::int64_t session, std::chrono::seconds ttl, SteadyTime opened)
      : session_(session), ttl_(ttl), renewed_(opened) {}

  // A request that was sent at that time has succeeded.
  void Renewed(SteadyTime sent) ABSL_LOCKS_EXCLUDED(mu_);
  // A request has ended at `now`, and may still be applied.
  void LeftInDoubt(SteadyTime now) ABSL_LOCKS_EXCLUDED(mu_);
  // Whether a call that begins `now` should use this session: it is sure to outlast the retries, or only its
  // next request can keep a delayed one from being applied afterwards.
  [[nodiscard]] bool ShouldServe(SteadyTime now, std::chrono::milliseconds timeout) const
      ABSL_LOCKS_EXCLUDED(mu_);

  std::uint64_t Take() ABSL_LOCKS_EXCLUDED(mu_);
  void GiveBack(std::uint64_t number) ABSL_LOCKS_EXCLUDED(mu_);
  // No request up to this number will be resent.
  [[nodiscard]] std::uint64_t answered() const ABSL_LOCKS_EXCLUDED(mu_);

  // Adds the session ID and `number` to the call's metadata. REQUIRES: `number` is taken.
  void Stamp(std::uint64_t number, grpc::ClientContext& context) const;

 private:
  const std::int64_t session_;
  const std::chrono::seconds ttl_;
  mutable absl::Mutex mu_;
  SteadyTime renewed_ ABSL_GUARDED_BY(mu_);
  SteadyTime in_doubt_ ABSL_GUARDED_BY(mu_) = SteadyTime::min();
  std::uint64_t last_ ABSL_GUARDED_BY(mu_) = 0;
  std::set<std::uint64_t> taken_ ABSL_GUARDED_BY(mu_);
};

// The server session that makes a client's writes safe to retry. An idle client sends no keepalives.
// It opens a new session before the old one can expire, because a write that learns of the expiry only from
// its second attempt has an unknown outcome. Thread-safe.
class WriteSession {
 public:
  // Opens a session with SessionTtlFor(patience) and returns its ID, or Unimplemented if the server has no
  // sessions.
  using Open = absl::FunctionRef<absl::StatusOr<std::int64_t>()>;

  // Returns the current session. If there is none, one thread opens it while the others wait up to
  // `patience`. Null: the cluster does not support sessions or has none free. Fails if the cluster is
  // unavailable or the login fails.
  absl::StatusOr<std::shared_ptr<SessionNumbers>> Get(std::chrono::milliseconds patience, Open open,
                                                      SteadyTime now = std::chrono::steady_clock::now())
      ABSL_LOCKS_EXCLUDED(mu_);
  // Drops a session that the cluster no longer has.
  void Forget(const std::shared_ptr<SessionNumbers>& numbers) ABSL_LOCKS_EXCLUDED(mu_);

 private:
  absl::Mutex mu_;
  std::shared_ptr<SessionNumbers> numbers_ ABSL_GUARDED_BY(mu_);  // Null: there is none.
  bool opening_ ABSL_GUARDED_BY(mu_) = false;
  bool offered_ ABSL_GUARDED_BY(mu_) = true;  // False once the server returns Unimplemented.
};

}  // namespace cairn::kv::client
