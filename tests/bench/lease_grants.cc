// Grants leases as fast as the cluster takes them, all to end in the same second; for migration_cost.py.
//
//   lease_grants ENDPOINTS LEASES SECONDS KEYS
//
// The leases end SECONDS from now, and each has KEYS keys below "lease/". Prints how long it took.

#include <absl/strings/numbers.h>
#include <fmt/format.h>

#include <chrono>
#include <cstdio>

#include "cmd/cairn-bench/load/grant_leases.h"

namespace {

using Clock = std::chrono::steady_clock;

int Main(int argc, char** argv) {
  int leases = 0;
  int seconds = 0;
  int keys = 0;
  if (argc != 5 || !absl::SimpleAtoi(argv[2], &leases) || !absl::SimpleAtoi(argv[3], &seconds) ||
      !absl::SimpleAtoi(argv[4], &keys)) {
    fmt::print(stderr, "usage: lease_grants ENDPOINTS LEASES SECONDS KEYS\n");
    return 2;
  }
  const auto endpoints = cairn::kv::client::ParseEndpoints(argv[1]);
  if (!endpoints.ok()) {
    fmt::print(stderr, "{}\n", endpoints.status().ToString());
    return 2;
  }
  const Clock::time_point start = Clock::now();
  const absl::Status status =
      cairn::bench::GrantLeases(*endpoints, leases, keys, start + std::chrono::seconds(seconds));
  if (!status.ok()) fmt::print(stderr, "{}\n", status.ToString());
  fmt::print("{:.1f}\n", std::chrono::duration<double>(Clock::now() - start).count());
  return status.ok() ? 0 : 1;
}

}  // namespace

int main(int argc, char** argv) { return Main(argc, argv); }
