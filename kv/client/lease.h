#pragma once

#include <chrono>

#include "kv/client/call.h"

namespace cairn::kv::client {

// Whether a question about a lease is about its keys as well.
enum class AttachedKeys { kLeaveOut, kInclude };

// Leases: time after which keys go away unless somebody keeps them. Thread-safe. What keeps one alive all by
// itself is a KeepAlive (keep_alive.h).
class Lease {
 public:
  explicit Lease(Caller& caller) : caller_(caller) {}  // `caller` must outlive it.

  // The answer says what was really granted: the server raises a short TTL. `id` 0: the server chooses one.
  // It is a write, whose error says by OutcomeOf() whether it may have happened. Without an id it is repeated
  // even where the cluster has no sessions: a lease that nobody was told of ends by itself.
  absl::StatusOr<pb::LeaseGrantResponse> Grant(std::chrono::seconds ttl, std::int64_t id = 0,
                                               const CallOptions& options = {});
  // Deletes its keys. NotFound if there is no such lease; OutcomeOf() as above.
  absl::StatusOr<pb::LeaseRevokeResponse> Revoke(std::int64_t id, const CallOptions& options = {});
  // A TTL of -1 in the answer: there is no such lease.
  absl::StatusOr<pb::LeaseTimeToLiveResponse> TimeToLive(std::int64_t id,
                                                         AttachedKeys keys = AttachedKeys::kLeaveOut,
                                                         const CallOptions& options = {});
  // Those that the answering node knows.
  absl::StatusOr<pb::LeaseLeasesResponse> List(const CallOptions& options = {});
  // Gives the lease its full time again. NotFound if there is no such lease.
  absl::StatusOr<pb::LeaseKeepAliveResponse> KeepAliveOnce(std::int64_t id, const CallOptions& options = {});

 private:
  Caller& caller_;
};

// As which a server's answer with a TTL of 0 or less is told: the words in which it refuses other calls.
grpc::Status LeaseNotFound();

}  // namespace cairn::kv::client
