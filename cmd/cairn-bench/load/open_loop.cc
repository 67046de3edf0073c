#include "cmd/cairn-bench/load/open_loop.h"

#include <grpcpp/alarm.h>
#include <sys/prctl.h>

#include <algorithm>
#include <thread>

namespace cairn::bench {
namespace {

constexpr int kEnd = -1;

}  // namespace

OpenLoop::OpenLoop(const LoopConfig& config)
    : LoadLoop(config),
      interval_(1e9 * config.options.threads / *config.options.rate),
      timeout_(config.options.timeout),
      // Staggers the threads.
      start_(Clock::now() + std::chrono::nanoseconds(static_cast<std::int64_t>(interval_ * config.thread /
                                                                               config.options.threads))) {
  for (Client& client : clients()) idle_.push_back(&client);
}

Clock::time_point OpenLoop::DueAt(std::int64_t request) const {
  return start_ +
         std::chrono::nanoseconds(static_cast<std::int64_t>(interval_ * static_cast<double>(request)));
}

LoadLoop::Client& OpenLoop::TakeIdle() {
  const absl::MutexLock lock(
      &mu_, absl::Condition(+[](std::deque<Client*>* idle) { return !idle->empty(); }, &idle_));
  Client& client = *idle_.front();
  idle_.pop_front();
  return client;
}

void OpenLoop::ReturnIdle(Client& client) {
  const absl::MutexLock lock(&mu_);
  idle_.push_back(&client);
}

void OpenLoop::WaitForAll() {
  const auto all_idle = [this]()
                            ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { return idle_.size() == clients().size(); };
  const absl::MutexLock lock(&mu_, absl::Condition(&all_idle));
}

void OpenLoop::RunPacer() {
  prctl(PR_SET_TIMERSLACK, 1000);  // Nanoseconds. The default delays wakeups by up to 50 us.
  for (std::int64_t request = 0;; ++request) {
    const Clock::time_point due = DueAt(request);
    // Requests due before the stop are still sent; dropping them would hide the longest latencies.
    phase().WaitForStop(due);
    Client& client = TakeIdle();
    const Phase::Admission admission = phase().Admit(due);
    if (admission == Phase::Admission::kRejected) {
      ReturnIdle(client);
      break;
    }
    const bool measured = admission == Phase::Admission::kMeasured;
    if (measured && !pace_busy_.began()) pace_busy_.Begin();
    const Clock::time_point now = Clock::now();
    if (now - due <= timeout_) {
      Start(client, due, admission);
      continue;
    }
    ReturnIdle(client);
    if (!measured) continue;
    unsent_.RecordUnsent(due - phase().began(), now - due);
    phase().failed.fetch_add(1, std::memory_order_relaxed);
  }
  pace_busy_.End();
}

void OpenLoop::Run() {
  OperationTag end{.step = kEnd};
  grpc::Alarm alarm;
  std::thread pace([&] {
    RunPacer();
    WaitForAll();
    alarm.Set(&queue(), std::chrono::system_clock::now(), &end);
  });
  void* tag = nullptr;
  bool ok = false;
  while (queue().Next(&tag, &ok)) {
    const OperationTag& event = *static_cast<OperationTag*>(tag);
    if (event.step == kEnd) break;
    if (HandleEvent(event, ok)) ReturnIdle(clients()[event.client]);
  }
  utilization().End();
  pace.join();
  MergeStats(unsent_);
}

double OpenLoop::busy() const { return std::max(LoadLoop::busy(), pace_busy_.value()); }

}  // namespace cairn::bench
