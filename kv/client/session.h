#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <stop_token>

#include "kv/client/client.h"

namespace cairn::kv::client {

class QueueKeys;

struct SessionOptions {
  // The lease's TTL; at least one second.
  std::chrono::seconds ttl{60};
  CallOptions call = {};  // For the lease grant, and for repeated deletions of the keys of locks.
};

// A lease that is renewed while this object lives, so its keys show that the process is alive. Locks and
// elections are built on such keys.
//
// A session's KeepAlive thread runs from Open() until Close() or the destructor joins it. The client must
// outlive it, and it must outlive its locks and elections. Thread-safe.
class Session {
 public:
  static absl::StatusOr<std::unique_ptr<Session>> Open(Client& client, const SessionOptions& options = {});
  // Leaves the lease to expire, since a destructor must not wait for an unreachable cluster. See Close().
  // It waits only for a repeated deletion of a lock's key that is in flight.
  ~Session();

  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  std::int64_t lease() const { return lease_; }
  Client& client() const { return client_; }

  // Signalled when renewal ends for any reason. Its callbacks run on the keepalive thread or in Close(), and
  // must not close the session.
  //
  // A paused process may learn of an expiry late, so protected writes need fencing
  // (docs/applications/locks.md).
  std::stop_token lost() const { return lost_.get_token(); }
  // OK while the lease is being renewed. Otherwise:
  //   Cancelled: Close() was called.
  //   NotFound: the lease does not exist.
  //   Unavailable: no member renewed it within its TTL.
  absl::Status status() const ABSL_LOCKS_EXCLUDED(mu_);

  // Revokes the lease, which deletes its keys. OK if it is already gone. After an error it is left to expire.
  // Further calls do nothing.
  absl::Status Close(const CallOptions& options = {});

 private:
  friend class QueuePlace;

  Session(Client& client, std::int64_t lease, std::chrono::milliseconds life, const CallOptions& call);

  void OnEnd(const absl::Status& end) ABSL_LOCKS_EXCLUDED(mu_);

  Client& client_;
  const std::int64_t lease_;
  const std::unique_ptr<QueueKeys> queue_keys_;
  std::stop_source lost_;
  mutable absl::Mutex mu_;
  absl::Status status_ ABSL_GUARDED_BY(mu_);     // OK until the keep-alive has ended.
  bool closed_ ABSL_GUARDED_BY(mu_) = false;     // Close() was called.
  const std::unique_ptr<KeepAlive> keep_alive_;  // Last: its thread uses the other fields.
};

}  // namespace cairn::kv::client
