#pragma once

#include <sys/types.h>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "kv/client/endpoint.h"

namespace cairn::bench {

// Cumulative resource usage of a local process.
struct ProcessUsage {
  std::chrono::nanoseconds cpu{0};  // Includes threads that have exited.
  std::int64_t peak_bytes = 0;      // Peak resident set size.
};

// None if there is no such process.
std::optional<ProcessUsage> UsageOf(pid_t process);

// The command name, as in `ps`; empty if there is no such process.
std::string NameOf(pid_t process);

// Returns the distinct local processes that listen at the endpoints. Skips remote endpoints, and processes
// that this one may not inspect.
std::vector<pid_t> FindListeners(const std::vector<kv::client::Endpoint>& endpoints);

}  // namespace cairn::bench
