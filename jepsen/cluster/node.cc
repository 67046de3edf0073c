#include "jepsen/cluster/node.h"

#include <fmt/format.h>

#include <csignal>
#include <filesystem>
#include <system_error>
#include <utility>

#include "raft/base/assert.h"

namespace cairn::jepsen {

std::string NodeConfig::url(std::uint16_t port) const {
  return fmt::format("{}://{}:{}", secure ? "https" : "http", address, port);
}

std::string NodeConfig::peer_url() const { return url(proxy_port); }

std::vector<std::string> NodeConfig::RestoreFlags(const std::string& initial_cluster) const {
  return {"--data-dir=" + data_directory(), "--name=" + name, "--initial-cluster=" + initial_cluster,
          "--initial-advertise-peer-urls=" + peer_url()};
}

std::string InitialCluster(const std::vector<NodeConfig>& members) {
  std::string list;
  for (const NodeConfig& member : members)
    list += fmt::format("{}{}={}", list.empty() ? "" : ",", member.name, member.peer_url());
  return list;
}

ServerNode::ServerNode(std::string server, NodeConfig config, std::vector<std::string> flags,
                       std::vector<std::string> environment)
    : program_{.server = std::move(server), .flags = std::move(flags)},
      config_(std::move(config)),
      environment_(std::move(environment)),
      clock_(config_.directory + ".clock") {}

absl::Status ServerNode::Wipe() {
  CAIRN_ASSERT(!running(), "{} runs", config_.name);
  const auto now = std::chrono::steady_clock::now();
  rollback_log_.LostData(now, now);
  std::error_code error;
  std::filesystem::remove_all(data(), error);
  if (error) return absl::UnavailableError(fmt::format("cannot remove {}: {}", data(), error.message()));
  return absl::OkStatus();
}

absl::Status ServerNode::Start() {
  EndPause();
  last_exit_.reset();
  rollback_log_.Started(std::chrono::steady_clock::now());
  ProcessOptions options{
      .command = {program_.server, "--name", config_.name, "--data-dir", data(), "--listen-client-urls",
                  client_url(), "--advertise-client-urls", client_url(), "--listen-peer-urls",
                  config_.url(config_.peer_port), "--initial-advertise-peer-urls", config_.peer_url(),
                  "--initial-cluster", membership_.initial_cluster, "--initial-cluster-state",
                  membership_.joins ? "existing" : "new"},
      .log = config_.log,
      .environment = environment_,
      .gate = config_.gated ? &gate_ : nullptr,
      .network = config_.network};
  // The test clock is slower to read, so measurements run without it.
  if (config_.gated && config_.test_clock) options.environment.push_back(clock_.variable());
  options.command.insert(options.command.end(), program_.flags.begin(), program_.flags.end());
  process_ = std::make_unique<Process>(std::move(options));
  return process_->Start();
}

void ServerNode::Signal(int signal) {
  if (signal == SIGSTOP) paused_until_ = Time::max();
  if (running()) process_->Signal(signal);
  if (signal == SIGCONT) EndPause();
}

void ServerNode::EndPause() {
  if (paused()) paused_until_ = std::chrono::steady_clock::now();
}

void ServerNode::Kill() {
  if (!running()) return;
  process_->Signal(SIGKILL);
  process_->Wait(std::chrono::milliseconds(0));
  rollback_log_.Crashed(std::chrono::steady_clock::now());
}

ExitStatus ServerNode::Stop(std::chrono::milliseconds timeout) {
  process_->Signal(SIGTERM);
  const ExitStatus end = process_->Wait(timeout);
  if (end.status != 0 || !disk_works()) rollback_log_.Crashed(std::chrono::steady_clock::now());
  return end;
}

void ServerNode::Restore() {
  gate_.Open();
  gate_.Release();
  if (disk_ != nullptr) disk_->Free();
  Signal(SIGCONT);
}

std::optional<ExitStatus> ServerNode::PollExit() {
  const std::optional<ExitStatus> end = process_ != nullptr ? process_->PollExit() : std::nullopt;
  if (!end) return end;
  rollback_log_.Crashed(std::chrono::steady_clock::now());
  last_exit_ = end;
  return end;
}

}  // namespace cairn::jepsen
