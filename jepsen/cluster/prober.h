#pragma once

#include <absl/status/statusor.h>
#include <grpcpp/completion_queue.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <set>
#include <vector>

#include "jepsen/cluster/cluster.h"

namespace cairn::jepsen {

// The fault that a failover measurement injects at the leader.
enum class LeaderFault : std::uint8_t {
  kKill,     // SIGKILL: its connections are reset.
  kPause,    // SIGSTOP: its connections stay open but silent.
  kIsolate,  // A partition from all peers. Needs a cluster with proxies.
};

// Detects when a cluster acknowledges writes again. Starts a write at each probed member every few
// milliseconds without waiting for earlier ones, so that one slow response does not distort the result.
//
// A probe deletes a key that never exists. It needs a quorum like any write but creates no revision, so the
// checkers can ignore it. Not thread-safe.
class Prober {
 public:
  // Connects to all members but `except`, the target of the coming fault.
  Prober(TortureCluster& cluster, std::size_t except);
  struct Only {
    std::size_t node;
  };
  Prober(TortureCluster& cluster, Only only);
  ~Prober();  // Cancels the probes in flight and waits for them.

  Prober(const Prober&) = delete;
  Prober& operator=(const Prober&) = delete;

  // Probes until a write is acknowledged, and returns that time.
  absl::StatusOr<std::chrono::steady_clock::time_point> FirstAcknowledgement(
      std::chrono::milliseconds timeout);

 private:
  struct Probe;

  void Connect(const kv::client::Endpoint& endpoint);
  void StartProbes();
  void Finish(Probe* probe);

  grpc::CompletionQueue queue_;
  std::vector<std::unique_ptr<kv::client::pb::KV::Stub>> stubs_;
  std::set<Probe*> running_;  // Owned; deleted on completion.
};

// Injects `fault` at the leader, and heals it after the failover. Returns the time from the injection to the
// first acknowledgement of a write invoked after it. Main thread only.
absl::StatusOr<std::chrono::nanoseconds> TimeFailover(TortureCluster& cluster, std::size_t leader,
                                                      LeaderFault fault, std::chrono::milliseconds timeout);

}  // namespace cairn::jepsen
