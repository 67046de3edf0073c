#pragma once

#include <absl/status/status.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>

#include "kv/client/endpoints.h"
#include "kv/client/proto.h"

namespace cairn::kv::client {

class KeepAliveSchedule;
template <typename Request, typename Response>
class ResumingStream;

struct KeepAliveOptions {
  std::int64_t lease = 0;
  // The lease's estimated remaining lifetime, such as the TTL just granted. The first response corrects it.
  std::chrono::milliseconds life{5000};
  std::optional<std::size_t> first = {};  // The endpoint to try first.
  // Fail over after this time without a response, or after a third of the TTL if that is less.
  std::chrono::milliseconds answer_timeout{3000};
};

// The callbacks run one at a time on the KeepAlive's thread, with no lock held, and block renewals meanwhile.
// Either may be empty. Neither may call Stop() or destroy the KeepAlive.
struct KeepAliveCallbacks {
  // The lease was renewed.
  std::function<void(const pb::LeaseKeepAliveResponse& response)> answered;
  // Called exactly once, last:
  //   OK: Stop() was called.
  //   NotFound: the lease does not exist.
  //   Unavailable: the TTL has passed since the last successful request was sent, so the lease may have
  //   expired. The message includes the last error.
  //   anything else: the login failed, or the user may not renew the lease.
  std::function<void(const absl::Status& status)> ended;
};

// Renews a lease every third of its TTL, with failover, until it is stopped, the lease is gone, or the TTL
// passes without a response.
//
// A KeepAlive's thread runs from construction until `ended` returns; Stop() and the destructor join it. The
// endpoints must outlive it. Thread-safe.
class KeepAlive {
 public:
  KeepAlive(Endpoints& endpoints, KeepAliveOptions options, KeepAliveCallbacks callbacks);
  ~KeepAlive();

  KeepAlive(const KeepAlive&) = delete;
  KeepAlive& operator=(const KeepAlive&) = delete;

  // Stops renewing and leaves the lease to expire. No callback runs afterwards. Idempotent.
  void Stop();

 private:
  // The renewal loop. Returns the status for `ended`.
  absl::Status Renew();
  absl::Status OnAnswer();  // An error ends the renewal loop.

  const KeepAliveOptions options_;
  const KeepAliveCallbacks callbacks_;
  std::atomic<bool> stopped_ = false;
  std::once_flag stop_once_;
  const std::unique_ptr<KeepAliveSchedule> schedule_;  // Only the thread uses it.
  const std::unique_ptr<ResumingStream<pb::LeaseKeepAliveRequest, pb::LeaseKeepAliveResponse>> stream_;
  std::thread thread_;  // Last: it uses the other fields.
};

}  // namespace cairn::kv::client
