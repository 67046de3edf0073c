#pragma once

#include <absl/status/statusor.h>
#include <sys/types.h>

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "cmd/cairn-bench/load/load_loop.h"
#include "cmd/cairn-bench/load/load_options.h"
#include "cmd/cairn-bench/load/progress_line.h"
#include "cmd/cairn-bench/load/tally.h"

namespace cairn::bench {

// One server process, over the time that was measured.
struct ServerUsage {
  pid_t process = 0;
  std::string name;
  double cpu_seconds = 0;
  std::int64_t peak_bytes = 0;  // Since it began: the kernel keeps no other.
  std::int64_t own_bytes = 0;   // At the end; as in ProcessUsage.
};

struct Measurement {
  LoadOptions options;
  Tally tally;
  Stretch total;              // Of the tally.
  double seconds = 0;         // The duration; with a number of requests, until the last answer.
  double cpu_seconds = 0;     // This program's, of all its threads.
  double busiest_thread = 0;  // From 0 to 1: of our threads, the one that had most to do.
  std::int64_t peak_bytes = 0;
  std::vector<ServerUsage> servers;  // Those that could be looked into.
  double watch_lag_seconds = 0;  // kubernetes: from the last response to the last event; part of `seconds`.

  // Of those that succeeded in that time: those that were still under way took longer, some much longer.
  double PerSecond() const;
  // Whether the server kept up with the rate; true without one.
  bool ReachedRate() const;
  // Microseconds per operation that succeeded.
  double CpuPerOperation(double of_seconds) const;
  double ServerCpuSeconds() const;
};

// Returns an OpenLoop if the options set a rate, otherwise a ClosedLoop.
std::unique_ptr<LoadLoop> MakeLoop(const Share& share);

// Puts the load on the endpoints and waits for its end. The options are completed first.
absl::StatusOr<Measurement> Measure(const LoadOptions& wanted, ProgressLine& progress);

}  // namespace cairn::bench
