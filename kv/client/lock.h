#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "kv/client/wait.h"

namespace cairn::kv::client {

class QueuePlace;

// A distributed lock, granted to one Lock object at a time in request order. Compatible with etcdctl and the
// server's Lock service.
//
// The lease can expire while this process is paused, and another session can then acquire the lock. So add
// StillHeld() to protected transactions, or send token() to a resource that rejects lower tokens
// (docs/applications/locks.md).
//
// Not thread-safe, but another thread can end a wait with WaitOptions::cancel. The session must outlive it.
// Objects that share a session exclude each other like any others. The destructor does not release the lock,
// but the session's next object of that name takes it over.
class Lock {
 public:
  Lock(Session& session, std::string_view name);
  ~Lock();

  // Blocks until the lock is held. On an error it leaves the queue, in the background if a request got no
  // response:
  //   Cancelled, DeadlineExceeded: according to `options`. IsHeldByAnother() tells a wait from a slow call.
  //   Aborted: the key was deleted, or the lease ended.
  //   anything else: Session::status(), or the error of a call.
  absl::Status Acquire(const WaitOptions& options = {});

  // Returns false instead of waiting for another holder.
  absl::StatusOr<bool> TryAcquire(const CallOptions& options = {});

  // Signalled when the present hold ends: the key is deleted, the session is lost, or the lock is released or
  // destroyed. It is signalled already if the lock is not held. The first call starts a watch, on whose
  // thread the token's callbacks may run. That thread serves all locks of the client.
  std::stop_token lost();

  // OK even if the lock is no longer held. After an error, the session releases it in the background.
  absl::Status Release(const CallOptions& options = {});

  // The lock's key, which ends in the lease ID.
  const std::string& key() const;
  // The fencing token: the revision that created the key. It is higher than that of every earlier holder.
  // REQUIRES: Acquire() returned OK.
  std::int64_t token() const;
  // A revision of the store at which it was held: at token() or later, and before any later holder's.
  // REQUIRES: as above.
  std::int64_t acquired_at() const { return acquired_at_; }
  // A comparison that holds while the lock is held. REQUIRES: as above.
  pb::Compare StillHeld() const;

 private:
  const std::unique_ptr<QueuePlace> place_;
  std::int64_t acquired_at_ = 0;
};

}  // namespace cairn::kv::client
