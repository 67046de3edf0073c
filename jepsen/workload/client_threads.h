#pragma once

#include <atomic>
#include <functional>
#include <vector>

#include "jepsen/workload/load_client.h"
#include "jepsen/workload/workload.h"
#include "raft/thread/thread.h"

namespace cairn::jepsen {

// Runs clients_per_node clients per member, each repeating a step on its own thread. Not thread-safe.
class ClientThreads {
 public:
  // Performs one or a few operations. Called concurrently, with one client per thread. After an error the
  // client backs off, so that fast rejections do not flood the history.
  using Step = std::function<absl::Status(LoadClient& client)>;

  ClientThreads(const WorkloadContext& context, Step step);
  ~ClientThreads() { Stop(); }
  ClientThreads(const ClientThreads&) = delete;
  ClientThreads& operator=(const ClientThreads&) = delete;

  // Waits for the steps in flight.
  void Stop();

 private:
  const Step step_;
  std::atomic<bool> stop_ = false;
  std::vector<Thread> threads_;
};

}  // namespace cairn::jepsen
