#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "jepsen/cluster/blow.h"
#include "kv/client/tls.h"

namespace cairn::jepsen {

// The leader is struck again and again, and the time taken until writes are acknowledged again.
struct FailoverOptions {
  int times = 30;
  Blow blow = Blow::kKill;
  // Longer ones are a failure: half of them, any of them.
  std::optional<double> max_median_ms;
  std::optional<double> max_ms;
};

// Nodes are killed in turn as fast as they come back.
struct KillOptions {
  int times = 100;
  bool all_at_once = false;
};

// What a run is told to be.
struct RunOptions {
  std::string target = "cairn";  // Or "etcd": what the server can do that is tested.
  std::string server;            // Its path.
  std::size_t nodes = 3;
  std::string server_flags;            // More of them, separated by spaces.
  std::vector<std::string> endpoints;  // A cluster that runs already, instead of one of our own.
  bool namespaces = false;             // A network namespace for each node, instead of proxies between them.
  bool secure = false;                 // Mutual TLS on client and peer ports, and auth enabled.
  // For `endpoints`.
  kv::client::TlsOptions tls;
  std::string user;
  std::string password;

  std::chrono::seconds time{60};
  std::optional<FailoverOptions> failover;  // Instead of the time and the faults.
  std::optional<KillOptions> kills;         // The same.
  std::uint64_t seed = 1;
  std::vector<std::string> nemeses;    // As they were asked for.
  std::vector<std::string> workloads;  // Names of the table; several are run at once.
  std::size_t clients = 2;             // For each node and workload.
  // Operations a second that succeeded; below it the run proves nothing. None: as the workloads have it.
  std::optional<double> min_rate;
  std::optional<int> max_rate;  // Steps a second of each workload.
  bool fixed_sizes = false;     // Instead of those that the seed draws (server_sizes.h).

  std::string folder;   // Where everything goes; made if it is not there.
  bool keep = false;    // The nodes' data too, when all went well.
  std::string command;  // That repeats the run, for people.
};

}  // namespace cairn::jepsen
