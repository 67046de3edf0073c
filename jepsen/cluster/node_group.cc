#include "jepsen/cluster/node_group.h"

#include <fmt/format.h>

#include <numeric>
#include <random>
#include <ranges>

#include "raft/base/status.h"

namespace cairn::jepsen {

std::string NewClusterToken() {
  std::random_device random;
  return fmt::format("{:08x}{:08x}", random(), random());
}

absl::Status NodeGroup::Open(const std::vector<Member>& members, const std::string& token, std::uint64_t seed,
                             Links* links) {
  if (links == nullptr) proxies_ = std::make_unique<Network>(members.size(), seed);
  links_ = links != nullptr ? links : proxies_.get();
  initial_cluster_ =
      InitialCluster(members | std::views::transform(&Member::config) | std::ranges::to<std::vector>());
  bool has_proxies = false;
  for (const auto& [config, program, environment] : members) {
    if (links == nullptr && config.proxy_port != config.peer_port) {
      CAIRN_RETURN_IF_ERROR(proxies_->Open(nodes_.size(), config.proxy_port, config.peer_port));
      has_proxies = true;
    }
    std::vector<std::string> flags = {"--initial-cluster-token=" + token};
    flags.append_range(program.flags);
    nodes_.push_back(std::make_unique<ServerNode>(program.server, config, std::move(flags), environment));
    nodes_.back()->SetMembership({.initial_cluster = initial_cluster_});
  }
  if (has_proxies) proxies_->Start();
  return absl::OkStatus();
}

absl::Status NodeGroup::StartAll() {
  for (std::size_t i = 0; i < servers(); ++i) CAIRN_RETURN_IF_ERROR(Start(i));
  return absl::OkStatus();
}

absl::Status NodeGroup::Start(std::size_t node) {
  if (nodes_[node]->running()) return absl::OkStatus();  // Another fault has started it.
  const absl::Status status = nodes_[node]->Start();
  if (proxies_ != nullptr) proxies_->SetProcess(node, nodes_[node]->pid());
  return status;
}

void NodeGroup::Kill(const std::vector<std::size_t>& nodes) {
  for (const std::size_t node : nodes) nodes_[node]->Signal(SIGKILL);
  for (const std::size_t node : nodes) nodes_[node]->Kill();
}

void NodeGroup::KillAll() {
  std::vector<std::size_t> all(servers());
  std::iota(all.begin(), all.end(), 0);
  Kill(all);
}

absl::Status NodeGroup::Stop(std::size_t node, std::chrono::milliseconds timeout) {
  if (!nodes_.at(node)->running()) return absl::OkStatus();
  const ExitStatus end = nodes_[node]->Stop(timeout);
  if (end.graceful()) return absl::OkStatus();
  return absl::InternalError(fmt::format("n{} got SIGTERM and {}", node + 1, end.description()));
}

}  // namespace cairn::jepsen
