#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <deque>

#include "cmd/cairn-bench/load/load_loop.h"

namespace cairn::bench {

// Open-loop load: requests start on a fixed schedule, regardless of responses. Latency counts from the
// scheduled time, which avoids coordinated omission when the server stalls.
//
// Requests queue while all clients are busy. One that has not started within its timeout fails.
class OpenLoop final : public LoadLoop {
 public:
  explicit OpenLoop(const LoopConfig& config);

  // The calling thread handles responses and a second one starts requests: gRPC's timers have millisecond
  // resolution, which would dominate a fast server's latency.
  void Run() override;

  double busy() const override;

 private:
  void RunPacer();
  // Waits for an idle client; bounded by the request timeout.
  Client& TakeIdle() ABSL_LOCKS_EXCLUDED(mu_);
  void ReturnIdle(Client& client) ABSL_LOCKS_EXCLUDED(mu_);
  void WaitForAll() ABSL_LOCKS_EXCLUDED(mu_);

  Clock::time_point DueAt(std::int64_t request) const;

  const double interval_;  // Nanoseconds between requests of this loop.
  const Clock::duration timeout_;
  const Clock::time_point start_;
  absl::Mutex mu_;
  std::deque<Client*> idle_ ABSL_GUARDED_BY(mu_);  // FIFO, so that all connections are used.
  LoadStats unsent_;                               // This and the next: pacing thread only.
  ThreadUtilization pace_busy_;
};

}  // namespace cairn::bench
