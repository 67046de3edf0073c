#pragma once

#include <grpcpp/channel.h>
#include <grpcpp/completion_queue.h>

#include <memory>
#include <vector>

#include "cmd/cairn-bench/load/load_thread.h"
#include "cmd/cairn-bench/load/workload.h"
#include "cmd/cairn-bench/operation/operation.h"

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

}  // namespace cairn::bench
