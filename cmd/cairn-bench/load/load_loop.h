#pragma once

#include <grpcpp/channel.h>
#include <grpcpp/completion_queue.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

#include "cmd/cairn-bench/load/busy_share.h"
#include "cmd/cairn-bench/load/load_login.h"
#include "cmd/cairn-bench/load/load_options.h"
#include "cmd/cairn-bench/load/phase.h"
#include "cmd/cairn-bench/load/tally.h"
#include "cmd/cairn-bench/load/workload.h"
#include "cmd/cairn-bench/operation/operation.h"

namespace cairn::bench {

class ControlPlane;

// The share of a load that one thread carries.
struct Share {
  const LoadOptions& options;  // Outlives the loop; so do the next two.
  Phase& phase;
  std::atomic<std::int64_t>& sequence;  // Of sequential keys; the same for all threads.
  std::vector<std::shared_ptr<grpc::Channel>> channels;
  int clients = 1;
  int thread = 0;                         // Of options.threads.
  LoadLogin* login = nullptr;             // Null: the load has no user.
  ControlPlane* control_plane = nullptr;  // Null but for the Kubernetes mix.
};

// Some clients and the queue that their answers come to. Run() is a thread's; when the next request of a
// client is due is the matter of who derives from it.
class LoadLoop {
 public:
  explicit LoadLoop(const Share& share);
  virtual ~LoadLoop();

  LoadLoop(const LoadLoop&) = delete;
  LoadLoop& operator=(const LoadLoop&) = delete;

  // Until the phase stops and nothing is under way any more.
  virtual void Run() = 0;

  // After Run().
  const Tally& tally() const { return tally_; }
  // Of the busiest thread.
  virtual double busy() const { return busy_.value(); }

 protected:
  struct Client {
    std::unique_ptr<Operation> operation;
    Clock::time_point from;  // What the latency of its request counts from.
    bool measured = false;
  };

  // REQUIRES: no request of the client is under way, and this one was admitted.
  void Start(Client& client, Clock::time_point from, Phase::Admission admission);
  // Whether the event ends the client's request. Then the tally has it.
  bool Ends(const Event& event, bool ok);

  Phase& phase() { return phase_; }
  grpc::CompletionQueue& queue() { return queue_; }
  std::vector<Client>& clients() { return clients_; }
  void MergeIntoTally(const Tally& other) { tally_.Merge(other); }
  BusyShare& busy_share() { return busy_; }

 private:
  LoadLogin* const login_;
  Phase& phase_;
  const std::vector<std::shared_ptr<grpc::Channel>> channels_;
  Workload workload_;
  grpc::CompletionQueue queue_;
  std::vector<Client> clients_;
  Tally tally_;
  BusyShare busy_;
};

}  // namespace cairn::bench
