#pragma once

#include <grpcpp/completion_queue.h>
#include <grpcpp/support/status.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace cairn::bench {

using Clock = std::chrono::steady_clock;

// A completion queue tag: identifies a client and a step of its request.
struct OperationTag {
  std::size_t client = 0;
  int step = 0;  // Negative steps are reserved for the load loop.
};

// A request type that one client sends repeatedly, one at a time. kinds.h lists the implementations.
//
// Start() and OnEvent() may run on different threads, and an event may arrive before its Start() returns. A
// lock orders the next Start() after the event that completed the request.
class LoadOperation {
 public:
  virtual ~LoadOperation() = default;

  // Called before each Start() with the time from which latency is measured.
  virtual void SetStartTime(Clock::time_point /*from*/) {}

  // Sends the next request. REQUIRES: the previous one has completed.
  virtual void Start() = 0;

  // Handles an event of this client. After the request's last event, returns the time at which its result
  // arrived or it failed.
  virtual std::optional<Clock::time_point> OnEvent(int step, bool ok) = 0;

  // The status of the last request.
  virtual const grpc::Status& status() const = 0;

  // Operations per request; each is recorded with the request's latency.
  virtual std::int64_t count() const { return 1; }

  // Whether the last response contained the requested data. Reads of missing keys are misleadingly cheap.
  virtual bool found() const { return true; }
};

}  // namespace cairn::bench
