#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "jepsen/cluster/link.h"
#include "jepsen/cluster/prober.h"
#include "kv/client/tls.h"

namespace cairn::jepsen {

// Options of `cairn-torture failover`, which repeatedly fails the leader and times the write outage.
struct FailoverOptions {
  int times = 30;
  LeaderFault fault = LeaderFault::kKill;
  // Limits on the median and the maximum; exceeding one fails the run.
  std::optional<double> max_median_ms;
  std::optional<double> max_ms;
};

// Options of `cairn-torture kills`, which kills members as fast as they restart.
struct KillOptions {
  int times = 100;
  bool all_at_once = false;
};

// Options of `cairn-torture migrate`, which replaces etcd with cairn.
struct MigrationOptions {
  std::string way = "live";  // Or "swap".
  std::string etcd = "/usr/bin/etcd";
  std::vector<std::pair<std::string, std::string>> faults;  // Step and fault, as given to --at.
  bool diverged = false;                                    // See diverged_etcd.h.
};

// RunOptions::time of a run that lasts as long as the user's command.
inline constexpr std::chrono::seconds kNoTimeLimit = std::chrono::years(1);

// The configuration of a run.
struct RunOptions {
  std::string target = "cairn";  // Or "etcd". Selects the available faults and the known bugs.
  std::string server;            // Path of the server binary.
  std::string upgrade_to;        // Path of the binary for the upgrade fault.
  std::size_t nodes = 3;
  std::string server_flags;            // Extra flags, separated by spaces.
  std::vector<std::string> endpoints;  // An external cluster to use instead of starting one.
  bool secure = false;                 // Mutual TLS on client and peer ports, and auth enabled.
  bool self_managed = false;           // The members replace each other and resize without commands.
  // A network namespace per member, instead of proxies. By default, a run has them if it has thin links.
  std::optional<bool> namespaces;
  std::optional<LinkRules> line;  // Each member's access line, for the whole run.
  // For `endpoints`.
  kv::client::TlsOptions tls;
  std::string user;
  std::string password;

  std::chrono::seconds time{60};
  // The user's program, or empty. The faults end when it does, or after `time`.
  std::vector<std::string> user_command;
  std::optional<FailoverOptions> failover;    // Replaces `time` and `nemeses`.
  std::optional<KillOptions> kills;           // Likewise.
  std::optional<MigrationOptions> migration;  // Likewise.
  std::uint64_t seed = 1;
  std::vector<std::string> nemeses;    // As given to --nemesis.
  std::vector<std::string> workloads;  // As given to --workload; they run concurrently.
  std::size_t clients = 2;             // Per member and workload.
  // Successful operations per second below which the run is void. Defaults to the workloads' own minimums.
  std::optional<double> min_rate;
  std::optional<int> max_rate;  // Steps per second and workload.
  bool fixed_sizes = false;     // Do not draw sizes from the seed (server_sizes.h).

  bool archive = false;  // See restore_check.h.
  std::size_t restores = 8;
  std::string cairnctl;  // Its path.

  std::string folder;   // Output directory; created if missing.
  bool keep = false;    // Keep the data directories after a pass.
  std::string command;  // The command line that repeats the run.
};

}  // namespace cairn::jepsen
