#include "cmd/cairn-bench/load/load_loop.h"

#include "cmd/cairn-bench/operation/kinds.h"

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

}  // namespace cairn::bench
