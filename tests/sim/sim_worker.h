#pragma once

#include <memory>

#include "kv/store/worker.h"
#include "raft/base/rng.h"
#include "tests/sim/sim_clock.h"

namespace cairn::sim {

// Simulates the store's background thread: tasks run sequentially after a random delay.
class SimWorker final : public kv::Worker {
 public:
  SimWorker(SimClock& clock, Rng& rng) : clock_(clock), rng_(rng) {}

  void Post(Urgency urgency, Task task) override {
    queue_->Post(urgency, std::move(task));
    const SimClock::Micros latest = urgency == Urgency::kSoon ? 20'000 : 50'000;
    clock_.After(rng_.Between(200, latest), [queue = std::weak_ptr<kv::ManualWorker>(queue_)] {
      if (const auto alive = queue.lock()) alive->RunOne();
    });
  }
  void Stop() override { queue_->Stop(); }

 private:
  SimClock& clock_;
  Rng& rng_;
  std::shared_ptr<kv::ManualWorker> queue_ = std::make_shared<kv::ManualWorker>();
};

}  // namespace cairn::sim
