#pragma once

#include <absl/synchronization/mutex.h>

#include <chrono>
#include <deque>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/api/backend/options.h"
#include "kv/limits/shared_limit.h"
#include "kv/watch/hub.h"

namespace cairn::kv::api {

// Limits the number of leases, or of sessions. They have no owner, so only those beyond the cluster's limit
// are shared out. Thread-safe.
class CountLimit {
 public:
  // About `margin` more are granted, and more still to clients that have taken few of those.
  CountLimit(std::size_t limit, std::size_t margin) : limit_(limit), excess_(margin) {}

  [[nodiscard]] bool MayAdd(const Holder& holder);
  void CountRejection(const Holder& holder) { excess_.CountRejection(holder); }
  void SetCount(std::size_t count);
  [[nodiscard]] std::size_t count() const;
  [[nodiscard]] LimitState state() const { return excess_.state(); }

 private:
  const std::size_t limit_;
  SharedLimit excess_;
  mutable absl::Mutex mu_;
  std::size_t count_ ABSL_GUARDED_BY(mu_) = 0;
  std::deque<SharedLimit::Share> granted_ ABSL_GUARDED_BY(mu_);  // Of the excess; the oldest first.
};

// The limits that a member's clients share (docs/operating/sizing.md), and who exhausts them. Thread-safe.
class ClientLimits {
 public:
  using Clock = std::chrono::steady_clock;

  ClientLimits(const ApiOptions& options, const Hub& hub);

  // The descriptors that any client may use, and the same with the reserve. The rest are the member's own.
  [[nodiscard]] int max_descriptor() const { return max_descriptor_; }
  [[nodiscard]] int max_reserved_descriptor() const;
  [[nodiscard]] bool MayConnect(const Holder& holder, int descriptor);
  // Below this descriptor, cairn's own client may connect from any host, so that `doctor` can name a leak.
  [[nodiscard]] int max_descriptor_of_own_client() const {
    return max_descriptor_ + (max_reserved_descriptor() - max_descriptor_) / 2;
  }
  [[nodiscard]] SharedLimit::Share CountConnection(const Holder& holder) {
    return connections_.Take(holder, 1);
  }

  // Whether there are half as many leases as the limit, or one for each KiB of the store's quota.
  [[nodiscard]] bool AreLeasesScarce() const { return leases.count() >= scarce_from_; }

  struct Counts {
    std::size_t leases = 0;
    std::size_t sessions = 0;
  };
  // Logs the shortages.
  void Tick(Clock::time_point now, Counts counts);

  struct Report {
    LimitState state;
    bool is_short = false;  // Nearly used up, or a client was rejected in the last minute.
    Clock::time_point rejected_until = {};
    Clock::time_point next_warning = {};
  };
  [[nodiscard]] std::map<std::string_view, Report> Reports() const;  // By name, up to a second old.

  SharedLimit streams;
  SharedLimit stream_request_bytes;  // Requests that a stream keeps, as Lock does.
  SharedLimit renewals;              // Pending ones, beyond the first of each stream.
  SharedLimit json_calls;
  CountLimit leases;
  CountLimit sessions;
  RejectionRecord waiting_requests;
  RejectionRecord http2_bytes;

 private:
  void Observe(std::string_view name, LimitState state, Clock::time_point now);

  const Hub& hub_;
  const std::size_t scarce_from_;
  const int max_descriptor_;
  SharedLimit connections_;
  Clock::time_point next_observation_;  // Used by Tick() only.
  mutable absl::Mutex mu_;
  std::map<std::string_view, Report> reports_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::kv::api
