#pragma once

#include <grpcpp/channel.h>
#include <grpcpp/completion_queue.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

#include "cmd/cairn-bench/load/load_login.h"
#include "cmd/cairn-bench/load/load_options.h"
#include "cmd/cairn-bench/load/load_stats.h"
#include "cmd/cairn-bench/load/phase.h"
#include "cmd/cairn-bench/load/thread_utilization.h"
#include "cmd/cairn-bench/load/workload.h"
#include "cmd/cairn-bench/operation/operation.h"

namespace cairn::bench {

class ControlPlane;

// One thread's part of a load.
struct LoopConfig {
  const LoadOptions& options;  // Outlives the loop; so do the next two.
  Phase& phase;
  std::atomic<std::int64_t>& sequence;  // Next sequential key; shared by all threads.
  std::vector<std::shared_ptr<grpc::Channel>> channels;
  int clients = 1;
  int thread = 0;                         // Index below options.threads.
  LoadLogin* login = nullptr;             // Null: the load has no user.
  ControlPlane* control_plane = nullptr;  // Kubernetes mix only.
};

// A group of clients and their completion queue, run by one thread. Subclasses schedule the requests.
class LoadLoop {
 public:
  explicit LoadLoop(const LoopConfig& config);
  virtual ~LoadLoop();

  LoadLoop(const LoadLoop&) = delete;
  LoadLoop& operator=(const LoadLoop&) = delete;

  // Runs until the phase stops and no request is in flight.
  virtual void Run() = 0;

  // Valid after Run().
  const LoadStats& stats() const { return stats_; }
  // Utilization of the loop's busiest thread.
  virtual double busy() const { return busy_.value(); }

 protected:
  struct Client {
    std::unique_ptr<Operation> operation;
    Clock::time_point from;  // Latency is measured from here.
    bool measured = false;
  };

  // REQUIRES: the client is idle, and the request was admitted.
  void Start(Client& client, Clock::time_point from, Phase::Admission admission);
  // Returns whether the event completes the client's request, and if so records the result.
  bool HandleEvent(const Event& event, bool ok);

  Phase& phase() { return phase_; }
  grpc::CompletionQueue& queue() { return queue_; }
  std::vector<Client>& clients() { return clients_; }
  void MergeStats(const LoadStats& other) { stats_.Merge(other); }
  ThreadUtilization& utilization() { return busy_; }

 private:
  LoadLogin* const login_;
  Phase& phase_;
  const std::vector<std::shared_ptr<grpc::Channel>> channels_;
  Workload workload_;
  grpc::CompletionQueue queue_;
  std::vector<Client> clients_;
  LoadStats stats_;
  ThreadUtilization busy_;
};

}  // namespace cairn::bench
