#pragma once

#include <absl/status/status.h>

#include <chrono>
#include <cstddef>
#include <optional>
#include <string_view>

#include "raft/replica/metrics.h"

namespace cairn::kv::trace {

using Clock = std::chrono::steady_clock;
using Time = Clock::time_point;

// The milestones that a call records while it is in flight.
struct RequestMilestones {
  bool proposed = false;
  std::optional<raft::Index> index = {};  // The call's log index, once applied.
  std::optional<Time> confirmed = {};     // When the read barrier ended.
  std::optional<Time> resumed = {};       // When the call resumed after the barrier or a worker's queue.
  std::optional<Time> submitted = {};     // When the call was proposed. Recorded only after `resumed`.
};

// A finished request.
struct TracedRequest {
  std::string_view service = {};  // Static, as `method`.
  std::string_view method = {};
  std::string_view traceparent = {};
  Time began = {};
  Time ended = {};
  RequestMilestones progress = {};
  absl::StatusCode code = absl::StatusCode::kOk;
  std::size_t request_bytes = 0;
  std::size_t response_bytes = 0;
  std::string_view key = {};
  std::string_view user = {};
  bool reads_keys = false;  // Ignored if the request was proposed.
  bool may_be_slow = true;  // False for calls that wait by design.
};

// Where a request spent its time (docs/operating/tracing.md). The first six add up to its duration.
struct Breakdown {
  Clock::duration queue{};
  Clock::duration fsync{};
  Clock::duration quorum{};
  Clock::duration apply{};
  Clock::duration read{};
  Clock::duration other{};
  Clock::duration execution{};  // `read`, or `apply` without the wait for the applier.
};

Breakdown BreakdownOf(const TracedRequest& request, const raft::EntryTimeline& timeline);

}  // namespace cairn::kv::trace
