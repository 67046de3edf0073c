#include "cmd/cairn-bench/load/closed_loop.h"

#include <algorithm>

namespace cairn::bench {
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

}  // namespace cairn::bench
