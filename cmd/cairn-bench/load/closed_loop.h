#pragma once

#include <grpcpp/alarm.h>

#include <optional>
#include <vector>

#include "cmd/cairn-bench/load/load_loop.h"
#include "kv/client/retry.h"

namespace cairn::bench {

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

}  // namespace cairn::bench
