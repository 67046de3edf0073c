#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <grpcpp/alarm.h>
#include <grpcpp/channel.h>
#include <grpcpp/completion_queue.h>

#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include "cmd/cairn-bench/load/load_thread.h"
#include "cmd/cairn-bench/load/workload.h"
#include "cmd/cairn-bench/operation/operation.h"
#include "kv/client/retry.h"

namespace cairn::bench {

// A group of clients and their completion queue, run by one thread. Subclasses schedule the requests.
class LoadLoop : public LoadThread {
 public:
  explicit LoadLoop(const LoopConfig& config);
  ~LoadLoop() override;

 protected:
  struct Client {
    std::unique_ptr<LoadOperation> operation;
    Clock::time_point from;  // Latency is measured from here.
    bool measured = false;
  };

  // REQUIRES: the client is idle, and the request was admitted.
  void Start(Client& client, Clock::time_point from, Phase::Admission admission);
  // Returns whether the event completes the client's request, and if so records the result.
  bool HandleEvent(const OperationTag& event, bool ok);

  grpc::CompletionQueue& queue() { return queue_; }
  std::vector<Client>& clients() { return clients_; }

 private:
  LoadLogin* const login_;
  const std::vector<std::shared_ptr<grpc::Channel>> channels_;
  WorkloadGenerator workload_;
  grpc::CompletionQueue queue_;
  std::vector<Client> clients_;
};

// Closed-loop load: each client sends its next request when the previous one completes. After errors it backs
// off exponentially: a dead member fails calls in microseconds, and retrying at that rate would take CPU from
// the live ones.
class ClosedLoop final : public LoadLoop {
 public:
  explicit ClosedLoop(const LoopConfig& config);

  void Run() override;

 private:
  struct Pause {
    kv::client::Backoff backoff;
    OperationTag over;
    std::optional<grpc::Alarm> alarm = {};
  };

  // Each returns whether another completion is pending for the client.
  bool StartNext(Client& client);
  bool BeginPause(Pause& pause);
  bool OnEvent(const OperationTag& event, bool ok);

  std::vector<Pause> pauses_;  // One per client.
};

// Open-loop load: requests start on a fixed schedule, regardless of responses. Latency counts from the
// scheduled time, which avoids coordinated omission when the server stalls.
//
// Requests queue while all clients are busy. One that has not started within its timeout fails.
class OpenLoop final : public LoadLoop {
 public:
  explicit OpenLoop(const LoopConfig& config);

  // The calling thread handles responses and a second one starts requests: gRPC's timers have millisecond
  // resolution, which would dominate a fast server's latency.
  void Run() override;

  double busy() const override;

 private:
  void RunPacer();
  // Waits for an idle client; bounded by the request timeout.
  Client& TakeIdle() ABSL_LOCKS_EXCLUDED(mu_);
  void ReturnIdle(Client& client) ABSL_LOCKS_EXCLUDED(mu_);
  void WaitForAll() ABSL_LOCKS_EXCLUDED(mu_);

  Clock::time_point DueAt(std::int64_t request) const;

  const double interval_;  // Nanoseconds between requests of this loop.
  const Clock::duration timeout_;
  const Clock::time_point start_;
  absl::Mutex mu_;
  std::deque<Client*> idle_ ABSL_GUARDED_BY(mu_);  // FIFO, so that all connections are used.
  LoadStats unsent_;                               // This and the next: pacing thread only.
  ThreadUtilization pace_busy_;
};

}  // namespace cairn::bench
