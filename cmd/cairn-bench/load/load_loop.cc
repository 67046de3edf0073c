#include "cmd/cairn-bench/load/load_loop.h"

#include <grpcpp/alarm.h>
#include <sys/prctl.h>

#include <algorithm>

#include "cmd/cairn-bench/operation/kinds.h"
#include "raft/thread/thread.h"

namespace cairn::bench {

LoadLoop::LoadLoop(const LoopConfig& config)
    : LoadThread(config.phase),
      login_(config.login),
      channels_(config.channels),
      workload_(config.options, config.thread, config.sequence) {
  const OperationKind& kind = FindOperationKind(config.options.operation);
  for (std::size_t i = 0; i < static_cast<std::size_t>(config.clients); ++i) {
    clients_.push_back({.operation = kind.make({.options = config.options,
                                                .channel = channels_[i % channels_.size()],
                                                .queue = queue_,
                                                .workload = workload_,
                                                .client = i,
                                                .thread = config.thread,
                                                .login = login_,
                                                .control_plane = config.control_plane}),
                        .from = {}});
  }
}

LoadLoop::~LoadLoop() {
  queue_.Shutdown();
  void* tag = nullptr;
  bool ok = false;
  while (queue_.Next(&tag, &ok)) {
  }
}

void LoadLoop::Start(Client& client, Clock::time_point from, Phase::Admission admission) {
  client.from = from;
  client.measured = admission == Phase::Admission::kMeasured;
  client.operation->SetStartTime(from);
  client.operation->Start();
}

bool LoadLoop::HandleEvent(const OperationTag& event, bool ok) {
  Client& client = clients_[event.client];
  const std::optional<Clock::time_point> completed_at = client.operation->OnEvent(event.step, ok);
  if (!completed_at) return false;
  if (login_ != nullptr) login_->OnError(client.operation->status(), client.from);
  if (!client.measured) return true;
  const LoadOperation& operation = *client.operation;
  if (operation.status().ok()) {
    RecordSuccesses(client.from, *completed_at, operation.count(), operation.found());
  } else {
    RecordFailure(client.from, *completed_at, operation.status().error_message());
  }
  return true;
}

namespace {

using std::chrono::milliseconds;

constexpr kv::client::Backoff::Options kPauses{.first = milliseconds(10), .last = milliseconds(200)};
constexpr int kPauseOver = -1;

}  // namespace

ClosedLoop::ClosedLoop(const LoopConfig& config) : LoadLoop(config) {
  for (std::size_t i = 0; i < clients().size(); ++i) {
    pauses_.push_back({.backoff = kv::client::Backoff(kPauses, config.options.seed + i),
                       .over = {.client = i, .step = kPauseOver}});
  }
}

bool ClosedLoop::StartNext(Client& client) {
  const Clock::time_point now = Clock::now();
  const Phase::Admission admission = phase().Admit(now);
  if (admission == Phase::Admission::kRejected) return false;
  Start(client, now, admission);
  return true;
}

bool ClosedLoop::BeginPause(Pause& pause) {
  if (phase().stopping()) return false;
  pause.alarm.emplace();
  pause.alarm->Set(&queue(), std::chrono::system_clock::now() + pause.backoff.Next(), &pause.over);
  return true;
}

bool ClosedLoop::OnEvent(const OperationTag& event, bool ok) {
  Client& client = clients()[event.client];
  if (event.step == kPauseOver) return StartNext(client);
  if (!HandleEvent(event, ok)) return true;
  Pause& pause = pauses_[event.client];
  if (!client.operation->status().ok()) return BeginPause(pause);
  pause.backoff.Reset();
  return StartNext(client);
}

void ClosedLoop::Run() {
  std::ptrdiff_t running =
      std::ranges::count_if(clients(), [&](Client& client) { return StartNext(client); });
  void* tag = nullptr;
  bool ok = false;
  while (running > 0 && queue().Next(&tag, &ok)) {
    if (!OnEvent(*static_cast<OperationTag*>(tag), ok)) --running;
  }
  utilization().End();
}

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
  Thread pace("bench-pace", [&] {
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
  pace.Stop();
  MergeStats(unsent_);
}

double OpenLoop::busy() const { return std::max(LoadLoop::busy(), pace_busy_.value()); }

}  // namespace cairn::bench
