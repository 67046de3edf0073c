#pragma once

#include <absl/status/statusor.h>
#include <sys/types.h>

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "cmd/cairn-bench/load/load_loop.h"
#include "cmd/cairn-bench/load/load_options.h"
#include "cmd/cairn-bench/load/load_stats.h"
#include "cmd/cairn-bench/operation/operation.h"

namespace cairn::bench {

// Shows a load's progress on one terminal line. Prints nothing unless stderr is a terminal.
class ProgressLine {
 public:
  explicit ProgressLine(std::string title);
  ~ProgressLine();  // Clears the line.

  ProgressLine(const ProgressLine&) = delete;
  ProgressLine& operator=(const ProgressLine&) = delete;

  // `at` is the time since measuring began. Shows the rate since the previous call.
  void Show(Clock::duration at, std::int64_t succeeded, std::int64_t failed);

 private:
  const std::string title_;
  const bool terminal_;
  Clock::duration last_{0};
  std::int64_t last_succeeded_ = 0;
};

// Resource usage of one server process during a measurement.
struct ServerUsage {
  pid_t process = 0;
  std::string name;
  double cpu_seconds = 0;
  std::int64_t peak_bytes = 0;  // Since process start, as the kernel tracks it.
};

struct Measurement {
  LoadOptions options;
  LoadStats stats;
  IntervalStats total;        // Sum of all intervals.
  double seconds = 0;         // The duration; with --total, until the last response.
  double cpu_seconds = 0;     // CPU time of cairn-bench itself.
  double busiest_thread = 0;  // Highest utilization of a load thread, from 0 to 1.
  std::int64_t peak_bytes = 0;
  std::vector<ServerUsage> servers;  // Only processes that could be inspected.
  double watch_lag_seconds = 0;  // kubernetes: from the last response to the last event; part of `seconds`.

  // Throughput. Excludes requests that were still in flight when the duration ended.
  double PerSecond() const;
  // Whether the server kept up with the rate; true without one.
  bool ReachedRate() const;
  // Microseconds per operation that succeeded.
  double CpuPerOperation(double of_seconds) const;
  double ServerCpuSeconds() const;
};

// Returns an OpenLoop if the options set a rate, otherwise a ClosedLoop.
std::unique_ptr<LoadLoop> MakeLoop(const LoopConfig& config);

// Resolves the options, runs the load and waits for it to finish.
absl::StatusOr<Measurement> Measure(const LoadOptions& wanted, ProgressLine& progress);

}  // namespace cairn::bench
