#pragma once

#include <absl/synchronization/mutex.h>

#include <chrono>
#include <memory>
#include <utility>

#include "kv/api/async/worker.h"
#include "kv/feature/repair/protocol/service.h"
#include "raft/transport/transport.h"

namespace cairn::kv::repair {

// Runs the repair service on the peer port, on a thread of its own. Thread-safe, except for Step().
class RepairServer {
 public:
  explicit RepairServer(Service::Dependencies dependencies) : service_(std::move(dependencies)) {}

  void Serve(raft::UnaryRequest request);  // Does not block.
  void Step(std::chrono::steady_clock::time_point now);
  // Finishes queued calls and rejects later ones. To be called before the transport stops.
  void Stop();

 private:
  bool Post(absl::AnyInvocable<void()> job);

  Service service_;
  std::chrono::steady_clock::time_point next_sweep_;
  absl::Mutex mu_;
  bool was_called_ ABSL_GUARDED_BY(mu_) = false;
  std::unique_ptr<api::BlockingPool> worker_ ABSL_GUARDED_BY(mu_) = std::make_unique<api::BlockingPool>(16);
};

}  // namespace cairn::kv::repair
