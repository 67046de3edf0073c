#include "cmd/cairn-bench/load/load_loop.h"

#include "cmd/cairn-bench/operation/kinds.h"

namespace cairn::bench {

LoadLoop::LoadLoop(const Share& share)
    : login_(share.login),
      phase_(share.phase),
      channels_(share.channels),
      workload_(share.options, share.thread, share.sequence) {
  const Kind& kind = KindOf(share.options.operation);
  for (std::size_t i = 0; i < static_cast<std::size_t>(share.clients); ++i) {
    clients_.push_back({.operation = kind.make({.options = share.options,
                                                .channel = channels_[i % channels_.size()],
                                                .queue = queue_,
                                                .workload = workload_,
                                                .client = i,
                                                .thread = share.thread,
                                                .login = login_,
                                                .control_plane = share.control_plane}),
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
  client.operation->CountFrom(from);
  client.operation->Start();
}

bool LoadLoop::Ends(const Event& event, bool ok) {
  Client& client = clients_[event.client];
  const std::optional<Clock::time_point> answered = client.operation->OnEvent(event.step, ok);
  if (!answered) return false;
  if (login_ != nullptr) login_->OnError(client.operation->status(), client.from);
  if (!client.measured) return true;
  if (!busy_.began()) busy_.Begin();
  const Clock::duration at = client.from - phase_.began();
  const Clock::duration latency = *answered - client.from;
  if (client.operation->status().ok()) {
    const std::int64_t count = client.operation->count();
    for (std::int64_t i = 0; i < count; ++i) {
      tally_.Answered(at, latency, client.operation->found());
      if (*answered >= phase_.end()) tally_.Late();
    }
    phase_.answered.fetch_add(count, std::memory_order_relaxed);
  } else {
    tally_.Failed(at, latency, client.operation->status().error_message());
    phase_.failed.fetch_add(1, std::memory_order_relaxed);
  }
  return true;
}

}  // namespace cairn::bench
