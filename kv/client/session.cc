#include "kv/client/session.h"

#include <absl/memory/memory.h>

#include <algorithm>
#include <utility>

#include "kv/client/queue_keys.h"

namespace cairn::kv::client {

using std::chrono::milliseconds;

absl::StatusOr<std::unique_ptr<Session>> Session::Open(Client& client, const SessionOptions& options) {
  auto asked = std::chrono::steady_clock::now();
  const absl::StatusOr<pb::LeaseGrantResponse> granted =
      client.lease().Grant(options.ttl, /*id=*/0, options.call);
  if (!granted.ok()) return granted.status();
  milliseconds ttl = std::chrono::seconds(granted->ttl());
  // Time spent on a member that did not respond would count against the lease, and might exceed it.
  if (const auto now = std::chrono::steady_clock::now();
      std::chrono::duration_cast<milliseconds>(now - asked) > ttl / 3) {
    if (const auto renewed = client.lease().KeepAliveOnce(granted->id(), options.call); renewed.ok()) {
      asked = now;
      ttl = std::chrono::seconds(renewed->ttl());
    }
  }
  // Count the TTL from the request, so that the client never relies on the lease longer than the cluster.
  const auto took = std::chrono::duration_cast<milliseconds>(std::chrono::steady_clock::now() - asked);
  const milliseconds life = ttl - took;
  return absl::WrapUnique(new Session(client, granted->id(), std::max(milliseconds(1), life), options.call));
}

Session::Session(Client& client, std::int64_t lease, milliseconds life, const CallOptions& call)
    : client_(client),
      lease_(lease),
      queue_keys_(std::make_unique<QueueKeys>(client.kv(), call)),
      keep_alive_(client.KeepLeaseAlive(
          {.lease = lease, .life = life, .first = {}},
          {.answered = {}, .ended = [this](const absl::Status& end) { OnEnd(end); }})) {}

Session::~Session() = default;

void Session::OnEnd(const absl::Status& end) {
  queue_keys_->Stop();
  {
    const absl::MutexLock lock(&mu_);
    status_ = end.ok() ? absl::CancelledError("the session was closed") : end;
  }
  // After setting the status, which woken waiters read, and outside the lock, since this runs callbacks.
  lost_.request_stop();
}

absl::Status Session::status() const {
  const absl::MutexLock lock(&mu_);
  return status_;
}

absl::Status Session::Close(const CallOptions& options) {
  {
    const absl::MutexLock lock(&mu_);
    if (std::exchange(closed_, true)) return absl::OkStatus();
  }
  keep_alive_->Stop();
  const absl::Status revoked = client_.lease().Revoke(lease_, options).status();
  return absl::IsNotFound(revoked) ? absl::OkStatus() : revoked;
}

}  // namespace cairn::kv::client
