#pragma once

#include <chrono>

#include "kv/client/call.h"

namespace cairn::kv::client {

// Whether TimeToLive() also returns the lease's keys.
enum class AttachedKeys { kLeaveOut, kInclude };

// The Lease service. Thread-safe. KeepAlive (keep_alive.h) renews a lease in the background.
class Lease {
 public:
  explicit Lease(Caller& caller) : caller_(caller) {}  // `caller` must outlive it.

  // The response has the granted TTL, since the server raises a short one. With `id` 0 the server picks the
  // ID, and the call is retried even without sessions: an orphaned lease just expires. After an error,
  // OutcomeOf() reports whether the lease may have been granted.
  absl::StatusOr<pb::LeaseGrantResponse> Grant(std::chrono::seconds ttl, std::int64_t id = 0,
                                               const CallOptions& options = {});
  // Deletes its keys. NotFound if there is no such lease; OutcomeOf() as above.
  absl::StatusOr<pb::LeaseRevokeResponse> Revoke(std::int64_t id, const CallOptions& options = {});
  // The response's TTL is -1 if the lease does not exist.
  absl::StatusOr<pb::LeaseTimeToLiveResponse> TimeToLive(std::int64_t id,
                                                         AttachedKeys keys = AttachedKeys::kLeaveOut,
                                                         const CallOptions& options = {});
  // Lists the leases known to the responding member.
  absl::StatusOr<pb::LeaseLeasesResponse> List(const CallOptions& options = {});
  // Renews the lease once. NotFound if it does not exist. Without a response within the attempt timeout, it
  // asks again, even a sole endpoint.
  absl::StatusOr<pb::LeaseKeepAliveResponse> KeepAliveOnce(std::int64_t id, const CallOptions& options = {});

 private:
  Caller& caller_;
};

// The error for a keepalive response with a TTL of 0 or less. It matches the server's error in other calls.
grpc::Status LeaseNotFound();

}  // namespace cairn::kv::client
