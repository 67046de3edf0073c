#pragma once

#include <chrono>
#include <cstdint>
#include <string>

namespace cairn::bench {

struct CompareOptions {
  std::string cairn;  // The path of cairnd.
  std::string etcd = "/usr/bin/etcd";
  std::string data = ".";  // On the disk that all servers use; a folder is made in it, and removed.
  int rounds = 3;
  std::chrono::milliseconds duration{5000};  // Of each load.
  // The puts of 256 clients last so many times as long. cairn writes its index behind
  // every 400,000 of them, and a short load would pay for all of that or for none.
  int longer_puts = 5;
  int longer_pipeline = 12;  // The same for pipelined puts: a minute.
  std::chrono::milliseconds warm_up{1000};
  std::int64_t key_space = 100'000;
  std::chrono::milliseconds sync_delay{0};  // Added to every sync of every server: a slow disk.
  bool secure = false;                      // cairn and etcd use mutual TLS and authentication.
  bool tls = false;                         // Mutual TLS even without `secure`.

  // Of the trials; those with 0 are left out.
  int kubernetes_rounds = 3;
  int session_turns = 30;               // Of puts in sessions and without, a quarter of `duration` each.
  std::int64_t many_keys = 1'000'000;   // For memory, a restart, and latency beside chores.
  std::int64_t most_keys = 10'000'000;  // For the rate of a store that has grown.
  int failovers = 100;                  // Of each kind.
};

}  // namespace cairn::bench
