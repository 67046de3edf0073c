#include "jepsen/nemesis/operator/supervisor.h"

#include <fmt/format.h>

#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

constexpr std::chrono::milliseconds kMinStartInterval{500};

}  // namespace

void ServiceManager::Supervise(std::size_t node) {
  if (next_start_.try_emplace(node).second) cluster_.node(node).set_may_exit(true);
}

void ServiceManager::ReleaseAll() {
  for (const auto& [node, next_start] : next_start_) cluster_.node(node).set_may_exit(false);
  next_start_.clear();
}

absl::Status ServiceManager::Poll() {
  const auto now = std::chrono::steady_clock::now();
  for (auto& [node, next_start] : next_start_) {
    if (cluster_.node(node).running() || now < next_start) continue;
    if (const std::optional<ExitStatus>& end = cluster_.node(node).last_exit();
        end && WIFSIGNALED(end->status))
      return absl::InternalError(fmt::format("n{} {}", node + 1, end->description()));
    next_start = now + kMinStartInterval;
    CAIRN_RETURN_IF_ERROR(cluster_.Start(node));
  }
  return absl::OkStatus();
}

}  // namespace cairn::jepsen
