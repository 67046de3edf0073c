#pragma once

#include <chrono>
#include <cstdint>
#include <string>

namespace cairn::bench {

struct CompareOptions {
  std::string cairn;  // The path of cairnd.
  std::string etcd = "/usr/bin/etcd";
  std::string data = ".";  // Parent of the servers' temporary data directory.
  int rounds = 3;
  std::chrono::milliseconds duration{5000};  // Per load.
  // Duration multiplier for the puts of 256 clients. cairn flushes its index every 400,000 puts, so a short
  // load would include either a whole flush or none.
  int put_duration_factor = 5;
  int pipeline_duration_factor = 12;  // The same for pipelined puts: a minute.
  std::chrono::milliseconds warm_up{1000};
  std::int64_t key_space = 100'000;
  int kubernetes_nodes = 130'000;           // The largest published cluster.
  std::chrono::milliseconds sync_delay{0};  // Added to every sync of every server: a slow disk.
  bool secure = false;                      // cairn and etcd use mutual TLS and authentication.
  bool tls = false;                         // Mutual TLS even without `secure`.
  bool tuned = true;                        // etcd may use more memory for speed.
  std::string etcdctl = {};                 // For the trial with the Go client; empty skips it.

  // Trial sizes; 0 skips the trial.
  int kubernetes_rounds = 3;
  int node_lease_seconds = 60;
  int low_rate_rounds = 5;
  int sustained_lease_seconds = 0;
  int sustained_put_seconds = 0;
  std::int64_t large_store_mb = 0;
  int secure_rounds = 5;
  int neighbor_rounds = 1;
  int expiring_leases = 100'000;
  int session_turns = 30;               // Each turn runs two loads for a quarter of `duration` each.
  std::int64_t many_keys = 1'000'000;   // For the restart and maintenance trials.
  std::int64_t most_keys = 10'000'000;  // For the growth trial.
  int failovers = 100;                  // Per fault: kill and freeze.
};

}  // namespace cairn::bench
