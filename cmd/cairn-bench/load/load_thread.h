#pragma once

#include <absl/status/status.h>
#include <absl/synchronization/notification.h>
#include <grpcpp/channel.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "cmd/cairn-bench/load/connections.h"
#include "cmd/cairn-bench/load/load_options.h"
#include "cmd/cairn-bench/load/load_stats.h"
#include "cmd/cairn-bench/operation/operation.h"

namespace cairn::bench {

// The state of a run: warming up, measuring or stopping. Thread-safe.
class Phase {
 public:
  // Starts measuring. The phase stops after `total` requests; 0: no limit.
  void BeginMeasuring(std::int64_t total);
  // Ends the measurement at `end`. Requests due before then count, however late they are sent.
  void Stop(Clock::time_point end = Clock::now());

  bool stopping() const { return stopped_.HasBeenNotified(); }
  // Returns false if the phase has not stopped by `until`.
  bool WaitForStop(Clock::time_point until) const;

  enum class Admission { kRejected, kWarmingUp, kMeasured };
  // Classifies a request that is due at `time`. A measured one counts towards the total.
  Admission Admit(Clock::time_point time);

  bool measuring() const { return began_.load() != 0; }  // Stays true after Stop().
  // REQUIRES: measuring has begun.
  Clock::time_point began() const { return Clock::time_point(Clock::duration(began_.load())); }

  // The end of the measurement; time_point::max() while running, or if the total ended it.
  Clock::time_point end() const { return Clock::time_point(Clock::duration(end_.load())); }

  // Progress counters, updated by all threads.
  std::atomic<std::int64_t> succeeded = 0;
  std::atomic<std::int64_t> failed = 0;

 private:
  std::atomic<Clock::rep> began_ = 0;  // 0: not yet.
  std::atomic<Clock::rep> end_ = Clock::duration::max().count();
  std::atomic<bool> bounded_ = false;
  std::atomic<std::int64_t> left_ = 0;
  std::atomic<bool> stopping_ = false;  // Ensures a single Notify().
  absl::Notification stopped_;
};

// Measures the fraction of time that a thread is running or runnable. Only that thread calls Begin() and
// End().
class ThreadUtilization {
 public:
  void Begin();
  void End();
  bool began() const { return began_ != Clock::time_point(); }

  // From 0 to 1; 0 before End().
  double value() const { return value_; }

 private:
  Clock::time_point began_;
  std::chrono::nanoseconds busy_{0};  // Busy time at Begin().
  double value_ = 0;
};

class ControlPlane;

// One thread's part of a load.
struct LoopConfig {
  const LoadOptions& options;  // Outlives the loop; so do the next two.
  Phase& phase;
  std::atomic<std::int64_t>& sequence;                   // Next sequential key; shared by all threads.
  std::vector<std::shared_ptr<grpc::Channel>> channels;  // None for a lean load.
  int clients = 1;
  int thread = 0;                         // Index below options.threads.
  LoadLogin* login = nullptr;             // Null: the load has no user.
  ControlPlane* control_plane = nullptr;  // Kubernetes mix only.
};

// Sends one thread's part of a load, and keeps its results.
class LoadThread {
 public:
  explicit LoadThread(Phase& phase) : phase_(phase) {}
  virtual ~LoadThread() = default;
  LoadThread(const LoadThread&) = delete;
  LoadThread& operator=(const LoadThread&) = delete;

  // Runs until the phase stops and no request is in flight.
  virtual void Run() = 0;
  // After all threads have run. Receives outstanding events; an error makes the measurement void.
  virtual absl::Status Finish() { return absl::OkStatus(); }

  // Valid after Run().
  const LoadStats& stats() const { return stats_; }
  // Utilization of its busiest thread.
  virtual double busy() const { return busy_.value(); }

 protected:
  // For measured requests, on the thread of Run().
  void RecordSuccesses(Clock::time_point from, Clock::time_point to, std::int64_t count, bool found);
  void RecordFailure(Clock::time_point from, Clock::time_point to, const std::string& text);
  void RecordUnsent(Clock::time_point from, Clock::time_point to);

  Phase& phase() { return phase_; }
  void MergeStats(const LoadStats& other) { stats_.Merge(other); }
  ThreadUtilization& utilization() { return busy_; }

 private:
  Phase& phase_;
  LoadStats stats_;
  ThreadUtilization busy_;
};

}  // namespace cairn::bench
