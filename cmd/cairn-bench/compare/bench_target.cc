#include "cmd/cairn-bench/compare/bench_target.h"

#include <absl/functional/function_ref.h>
#include <fmt/format.h>

#include <array>
#include <chrono>
#include <fstream>
#include <optional>
#include <utility>

#include "cmd/cairn-bench/load/process_usage.h"
#include "jepsen/cluster/cluster.h"
#include "jepsen/cluster/interrupt.h"
#include "jepsen/cluster/ports.h"
#include "jepsen/cluster/process.h"
#include "raft/base/status.h"

namespace cairn::bench {
namespace {

// Creates the loads' user with access to all keys. `root` has root's certificate.
absl::Status EnableAuthForLoads(kv::client::Client& root) {
  kv::client::Auth& auth = root.auth();
  CAIRN_RETURN_IF_ERROR(auth.UserAdd("root", std::nullopt).status());
  CAIRN_RETURN_IF_ERROR(auth.UserAdd(kLoadUser, kLoadPassword).status());
  for (const char* name : {"root", kLoadUser}) {
    CAIRN_RETURN_IF_ERROR(auth.RoleAdd(name).status());
    CAIRN_RETURN_IF_ERROR(auth.UserGrantRole(name, name).status());
  }
  authpb::Permission all_keys;
  all_keys.set_permtype(authpb::Permission::READWRITE);
  all_keys.set_key(std::string(1, '\0'));
  all_keys.set_range_end(std::string(1, '\0'));
  CAIRN_RETURN_IF_ERROR(auth.RoleGrantPermission(kLoadUser, all_keys).status());
  return auth.Enable().status();
}

constexpr std::chrono::seconds kServerTimeout{30};

constexpr std::array kOrder = {BenchTarget::kEcho, BenchTarget::kCairnSingle, BenchTarget::kEtcdSingle,
                               BenchTarget::kCairn, BenchTarget::kEtcd};

// Waits until a process listens at one of the endpoints. `ended` reports whether the server has exited.
absl::Status WaitUntilListening(const std::vector<kv::client::Endpoint>& endpoints,
                                absl::FunctionRef<std::optional<jepsen::ExitStatus>()> ended) {
  const auto deadline = Clock::now() + kServerTimeout;
  while (FindListeners(endpoints).empty()) {
    if (const std::optional<jepsen::ExitStatus> end = ended()) {
      return absl::InternalError(fmt::format("the server {}", end->description()));
    }
    if (Clock::now() > deadline) return absl::DeadlineExceededError("the server does not listen");
    if (!jepsen::Pause(std::chrono::milliseconds(5))) return absl::CancelledError("interrupted");
  }
  return absl::OkStatus();
}

class ClusterServers final : public Servers {
 public:
  static absl::StatusOr<std::unique_ptr<Servers>> Start(const std::string& server, std::size_t nodes,
                                                        const CompareOptions& options,
                                                        const std::string& directory) {
    CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<jepsen::TortureCluster> cluster,
                           StartCluster(server, nodes, options, directory));
    CAIRN_ASSIGN_OR_RETURN(const std::size_t leader, cluster->FindLeader(kServerTimeout));
    return std::make_unique<ClusterServers>(std::move(cluster), leader);
  }

  ClusterServers(std::unique_ptr<jepsen::TortureCluster> cluster, std::size_t leader)
      : cluster_(std::move(cluster)), leader_(leader), endpoints_(cluster_->endpoints()) {
    std::swap(endpoints_[0], endpoints_[leader]);
  }

  const std::vector<kv::client::Endpoint>& endpoints() const override { return endpoints_; }

  absl::StatusOr<Clock::duration> Restart() override {
    jepsen::ServerNode& node = cluster_->node(leader_);
    const jepsen::ExitStatus end = node.Stop(kServerTimeout);
    if (!end.graceful()) return absl::InternalError(fmt::format("the server {}", end.description()));
    const auto began = Clock::now();
    CAIRN_RETURN_IF_ERROR(cluster_->Start(leader_));
    // A refused connection would add gRPC's reconnect backoff to the result.
    CAIRN_RETURN_IF_ERROR(WaitUntilListening({endpoints_[0]}, [&node] { return node.PollExit(); }));
    kv::client::CallOptions options;
    options.timeout = kServerTimeout;
    options.dial_timeout = kServerTimeout;
    options.backoff = {.first = std::chrono::milliseconds(5), .last = std::chrono::milliseconds(5)};
    CAIRN_RETURN_IF_ERROR(cluster_->client().maintenance().Health(leader_, options));
    return Clock::now() - began;
  }

 private:
  const std::unique_ptr<jepsen::TortureCluster> cluster_;
  const std::size_t leader_;
  std::vector<kv::client::Endpoint> endpoints_;
};

// Runs in its own process like the other targets, so that it shares no locks or heap with the load.
class Echo final : public Servers {
 public:
  static absl::StatusOr<std::unique_ptr<Servers>> Start(const std::string& directory) {
    CAIRN_ASSIGN_OR_RETURN(const std::vector<std::uint16_t> ports, jepsen::FreePorts(1));
    auto echo = std::make_unique<Echo>(ports[0], directory);
    CAIRN_RETURN_IF_ERROR(echo->process_.Start());
    // FindListeners() cannot find the process until it listens.
    CAIRN_RETURN_IF_ERROR(
        WaitUntilListening(echo->endpoints_, [&echo] { return echo->process_.PollExit(); }));
    return echo;
  }

  Echo(std::uint16_t port, const std::string& directory)
      : process_({.command = {"/proc/self/exe", "echo", "--port", fmt::to_string(port)},
                  .log = fmt::format("{}/echo.log", directory)}) {
    const std::string address = fmt::format("127.0.0.1:{}", port);
    endpoints_.push_back({.name = address, .target = address});
  }

  const std::vector<kv::client::Endpoint>& endpoints() const override { return endpoints_; }
  absl::StatusOr<Clock::duration> Restart() override {
    return absl::UnimplementedError("the echo baseline has no data to restart with");
  }

 private:
  jepsen::Process process_;
  std::vector<kv::client::Endpoint> endpoints_;
};

}  // namespace

absl::StatusOr<std::string> VersionOf(const std::string& server, const std::string& directory) {
  jepsen::Process process({.command = {server, "--version"}, .log = directory + "/version"});
  CAIRN_RETURN_IF_ERROR(process.Start());
  if (!process.Wait(kServerTimeout).graceful()) return "unknown";
  std::string line;
  std::getline(std::ifstream(process.log()), line);
  constexpr std::string_view kLabel = "etcd Version: ";
  return line.starts_with(kLabel) ? line.substr(kLabel.size()) : line;
}

std::span<const BenchTarget> BenchTargets() { return kOrder; }

std::string_view NameOf(BenchTarget target) {
  switch (target) {
    case BenchTarget::kEcho:
      return "echo";
    case BenchTarget::kCairnSingle:
      return "cairn, one node";
    case BenchTarget::kEtcdSingle:
      return "etcd, one node";
    case BenchTarget::kCairn:
      return "cairn, three nodes";
    case BenchTarget::kEtcd:
      break;
  }
  return "etcd, three nodes";
}

absl::StatusOr<std::unique_ptr<Servers>> StartServers(BenchTarget target, const CompareOptions& options,
                                                      const std::string& directory) {
  switch (target) {
    case BenchTarget::kEcho:
      return Echo::Start(directory);
    case BenchTarget::kCairnSingle:
      return ClusterServers::Start(options.cairn, 1, options, directory);
    case BenchTarget::kEtcdSingle:
      return ClusterServers::Start(options.etcd, 1, options, directory);
    case BenchTarget::kCairn:
      return ClusterServers::Start(options.cairn, 3, options, directory);
    case BenchTarget::kEtcd:
      break;
  }
  return ClusterServers::Start(options.etcd, 3, options, directory);
}

absl::StatusOr<std::unique_ptr<jepsen::TortureCluster>> StartCluster(const std::string& server,
                                                                     std::size_t nodes,
                                                                     const CompareOptions& options,
                                                                     const std::string& directory) {
  std::vector<std::string> environment = {
      fmt::format("ETCD_QUOTA_BACKEND_BYTES={}", std::int64_t{256} << 30)};
  if (options.tuned) environment.emplace_back("GOGC=400");
  const jepsen::ClusterOptions wanted{.server = server,
                                      .nodes = nodes,
                                      .directory = directory,
                                      .logs = directory,
                                      .environment = environment,
                                      .bare = true,
                                      .sync_delay = options.sync_delay,
                                      .secure = options.secure || options.tls};
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<jepsen::TortureCluster> cluster,
                         jepsen::TortureCluster::Create(wanted));
  CAIRN_RETURN_IF_ERROR(cluster->StartAll());
  CAIRN_RETURN_IF_ERROR(cluster->WaitAllServing(kServerTimeout));
  if (options.secure) {
    CAIRN_RETURN_IF_ERROR(EnableAuthForLoads(cluster->client()));
    CAIRN_RETURN_IF_ERROR(cluster->WaitAllServing(kServerTimeout));  // Until every member has applied that.
  }
  return cluster;
}

}  // namespace cairn::bench
