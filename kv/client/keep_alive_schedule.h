#pragma once

#include <chrono>
#include <optional>

#include "kv/client/retry.h"

namespace cairn::kv::client {

// The timing of lease renewals: when to send, when to fail over, and when the lease counts as lost. Reads no
// clock; not thread-safe.
//
// A renewal happens after its request is sent, so the TTL is counted from the send time, and the client never
// relies on a lease longer than the cluster keeps it. One request is in flight at a time, so responses are
// unambiguous.
class KeepAliveSchedule {
 public:
  // The lease expires `life` after `now`. `answer_timeout` limits the wait for each response.
  KeepAliveSchedule(SteadyTime now, std::chrono::milliseconds life, std::chrono::milliseconds answer_timeout);

  // The earliest time at which the lease may expire.
  SteadyTime deadline() const { return deadline_; }
  bool IsOver(SteadyTime now) const { return now >= deadline_; }

  bool asked() const { return asked_at_.has_value(); }
  // When to send; SteadyTime::max() while a request is in flight.
  SteadyTime next_request() const { return asked() ? SteadyTime::max() : next_; }
  // The response timeout. At most the renewal interval, which leaves time to try other members.
  std::chrono::milliseconds patience() const;

  // A request is being sent. REQUIRES: !asked().
  void OnSent(SteadyTime now);
  // The response has arrived. REQUIRES: asked(), ttl > 0.
  void OnAnswer(std::chrono::seconds ttl);
  // Abandons the request in flight. The next is due at once or after the minimum interval, ahead of schedule,
  // since only a response shows that the next member works.
  void OnStreamEnd();

 private:
  // Uses a third of `life`, but at least the minimum interval.
  void SetInterval(std::chrono::milliseconds life);

  const std::chrono::milliseconds answer_timeout_;
  std::chrono::milliseconds interval_{0};  // Between requests.
  SteadyTime deadline_;
  SteadyTime next_;                     // Only meaningful if !asked().
  std::optional<SteadyTime> asked_at_;  // Send time of the request in flight.
  std::optional<SteadyTime> last_asked_at_;
};

}  // namespace cairn::kv::client
