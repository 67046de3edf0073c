#pragma once

#include <absl/status/statusor.h>
#include <sys/types.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "kv/client/endpoint.h"

namespace cairn::bench {

// With watchers, each value begins with the scheduled time of its put.
inline constexpr std::size_t kStampBytes = sizeof(std::chrono::steady_clock::rep);

// Which node a channel goes to.
enum class Target {
  kAll,       // Channels are dealt out to the endpoints in turn.
  kLeader,    // All to the leader.
  kFollower,  // Dealt out to the others.
};

enum class KeyOrder {
  kUniform,     // Each as often as any other.
  kZipf,        // The k-th most popular one in proportion to 1 / k^exponent.
  kSequential,  // One after the other, and again from the first.
};

// One load. What is 0 or unset and says so is chosen by Complete().
struct LoadOptions {
  std::string operation = "put";  // Its name in Kinds().
  std::vector<kv::client::Endpoint> endpoints = {};
  Target target = Target::kAll;
  // Requests under way: always so many, or with a rate at most.
  int clients = 64;
  int channels = 0;  // Connections; 0: clients / 16, at least one per endpoint, at most 16.
  int threads = 0;   // 0: one per two cores.
  // Requests to start in a second; unset: each client when its last one is over.
  std::optional<double> rate = {};
  std::int64_t total = 0;  // Requests to measure; 0: by duration.
  std::chrono::milliseconds duration{10'000};
  std::chrono::milliseconds warm_up{1'000};   // Not measured.
  std::chrono::milliseconds timeout{10'000};  // Deadline of each request.
  std::size_t key_size = 16;
  std::size_t value_size = 256;
  std::int64_t key_space = 100'000;  // Keys are chosen from this many.
  KeyOrder keys = KeyOrder::kUniform;
  double zipf_exponent = 0.99;
  bool serializable = false;           // get, range, mixed: nodes answer from what they have.
  std::int64_t range_size = 100;       // range: keys of each.
  double read_ratio = 0.9;             // mixed: the part that reads.
  bool compare = false;                // txn: with a comparison.
  bool session = false;                // put: each client in a session of the cluster.
  std::int64_t pipeline = 0;           // put: so many in each message of a stream; 0: a call for each.
  int watchers = 0;                    // put: so many watch all keys, and their events are what is measured.
  std::chrono::seconds lease_ttl{60};  // grant, keep-alive, kubernetes.
  std::vector<pid_t> servers = {};     // Whose CPU is measured; empty: those that listen at the endpoints.
  std::uint64_t seed = 1;
  std::string user = {};  // Empty: no login.
  std::string password = {};
  std::optional<std::chrono::milliseconds> compact_every = {};  // kubernetes; unset: never.
};

// Sets the defaults in which the Kubernetes mix differs from other loads.
LoadOptions WithKubernetesDefaults(LoadOptions options);

// With what was left open. InvalidArgument names the option that cannot be as it is.
absl::StatusOr<LoadOptions> Complete(LoadOptions options);

}  // namespace cairn::bench
