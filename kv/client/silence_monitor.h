#pragma once

#include <absl/functional/function_ref.h>
#include <grpcpp/client_context.h>

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <list>
#include <mutex>
#include <thread>

#include "kv/client/endpoints.h"

namespace cairn::kv::client {

// Asks a member for something that needs no commit, and returns its status. With `linearizable`, the member
// must also reach a quorum.
grpc::Status Probe(Endpoints& endpoints, std::size_t endpoint, bool linearizable,
                   std::chrono::milliseconds timeout, grpc::ClientContext& context);

// Cancels the unary calls whose member is silent. A call may be slow on every member, as with a slow disk,
// and then gains nothing elsewhere. So when half of its limit has passed, its member gets a probe, and the
// other half to respond to that. Thread-safe.
class SilenceMonitor {
  struct Call {
    grpc::ClientContext* context = nullptr;
    std::size_t endpoint = 0;
    std::chrono::milliseconds limit{0};
    SteadyTime probe_at;
    bool is_cancelled = false;
  };

 public:
  explicit SilenceMonitor(Endpoints& endpoints) : endpoints_(endpoints) {}  // `endpoints` must outlive it.
  ~SilenceMonitor();

  SilenceMonitor(const SilenceMonitor&) = delete;
  SilenceMonitor& operator=(const SilenceMonitor&) = delete;

  // Runs `invoke`, a blocking call with `context`. Its status is DEADLINE_EXCEEDED if the member was silent.
  grpc::Status Monitor(std::size_t endpoint, std::chrono::milliseconds limit, grpc::ClientContext& context,
                       absl::FunctionRef<grpc::Status()> invoke);

 private:
  void Run();
  void Check(std::size_t endpoint, std::chrono::milliseconds limit, std::unique_lock<std::mutex>& lock);

  Endpoints& endpoints_;
  std::mutex mu_;  // Guards all that follows.
  std::condition_variable wake_;
  std::list<Call> calls_;
  SteadyTime wakes_at_ = SteadyTime::min();  // Of the thread, by itself.
  grpc::ClientContext* probe_ = nullptr;     // In flight.
  bool stops_ = false;
  std::thread thread_;  // From the first call on.
};

}  // namespace cairn::kv::client
