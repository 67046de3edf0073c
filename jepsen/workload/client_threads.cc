#include "jepsen/workload/client_threads.h"

#include <chrono>
#include <utility>

#include "raft/thread/thread.h"

namespace cairn::jepsen {

ClientThreads::ClientThreads(const WorkloadContext& context, Step step) : step_(std::move(step)) {
  const std::size_t count = context.clients_per_node * context.endpoints.size();
  const std::uint64_t mean_pause_us =
      context.max_rate ? count * 1'000'000 / static_cast<std::uint64_t>(*context.max_rate) : 0;
  for (std::size_t number = 0; number < count; ++number) {
    threads_.emplace_back(
        "torture-client", [this, mean_pause_us, client = std::make_unique<LoadClient>(context, number)] {
          while (!stop_) {
            if (mean_pause_us > 0) {
              std::this_thread::sleep_for(std::chrono::microseconds(client->rng().Below(2 * mean_pause_us)));
            }
            if (step_(*client).ok()) continue;
            std::this_thread::sleep_for(std::chrono::milliseconds(client->rng().Between(5, 50)));
          }
        });
  }
}

void ClientThreads::Stop() {
  stop_ = true;
  for (Thread& thread : threads_) thread.Stop();
  threads_.clear();
}

}  // namespace cairn::jepsen
