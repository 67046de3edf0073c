#include "cmd/cairn-bench/compare/bench_target.h"

#include <fmt/format.h>
#include <unistd.h>

#include <chrono>
#include <fstream>
#include <optional>
#include <utility>

#include "cmd/cairn-bench/load/process_usage.h"
#include "jepsen/cluster/cluster.h"
#include "jepsen/cluster/interrupt.h"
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

// Waits until `node` listens at `endpoint`.
absl::Status WaitUntilListening(jepsen::ServerNode& node, const kv::client::Endpoint& endpoint) {
  const std::vector<kv::client::Endpoint> endpoints = {endpoint};
  const auto deadline = Clock::now() + kServerTimeout;
  while (FindListeners(endpoints).empty()) {
    if (const std::optional<jepsen::ExitStatus> end = node.PollExit()) {
      return absl::InternalError(fmt::format("the server {}", end->description()));
    }
    if (Clock::now() > deadline) return absl::DeadlineExceededError("the server does not listen");
    if (!jepsen::Pause(std::chrono::milliseconds(5))) return absl::CancelledError("interrupted");
  }
  return absl::OkStatus();
}

}  // namespace

Servers::Servers(ScopedDirectory data, std::unique_ptr<jepsen::TortureCluster> cluster, std::size_t leader)
    : data_(std::move(data)),
      cluster_(std::move(cluster)),
      leader_(leader),
      endpoints_(cluster_->endpoints()) {
  std::swap(endpoints_[0], endpoints_[leader]);
}

absl::StatusOr<Clock::duration> Servers::Restart() {
  jepsen::ServerNode& node = cluster_->node(leader_);
  const jepsen::ExitStatus end = node.Stop(kServerTimeout);
  if (!end.graceful()) return absl::InternalError(fmt::format("the server {}", end.description()));
  const auto began = Clock::now();
  CAIRN_RETURN_IF_ERROR(cluster_->Start(leader_));
  // A refused connection would add gRPC's reconnect backoff to the result.
  CAIRN_RETURN_IF_ERROR(WaitUntilListening(node, endpoints_[0]));
  kv::client::CallOptions options;
  options.timeout = kServerTimeout;
  options.dial_timeout = kServerTimeout;
  options.backoff = {.first = std::chrono::milliseconds(5), .last = std::chrono::milliseconds(5)};
  CAIRN_RETURN_IF_ERROR(cluster_->client().maintenance().Health(leader_, options));
  return Clock::now() - began;
}

absl::StatusOr<std::string> VersionOf(const std::string& server, const std::string& directory) {
  jepsen::Process process({.command = {server, "--version"}, .log = directory + "/version"});
  CAIRN_RETURN_IF_ERROR(process.Start());
  if (!process.Wait(kServerTimeout).graceful()) return "unknown";
  std::string line;
  std::getline(std::ifstream(process.log()), line);
  constexpr std::string_view kLabel = "etcd Version: ";
  return line.starts_with(kLabel) ? line.substr(kLabel.size()) : line;
}

std::size_t MembersOf(BenchTarget target) {
  return target == BenchTarget::kCairn || target == BenchTarget::kEtcd ? 3 : 1;
}

std::string_view NameOf(BenchTarget target) {
  switch (target) {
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
  const bool is_cairn = target == BenchTarget::kCairn || target == BenchTarget::kCairnSingle;
  CAIRN_ASSIGN_OR_RETURN(ScopedDirectory data, ScopedDirectory::Make(directory + "/nodes"));
  CAIRN_ASSIGN_OR_RETURN(
      std::unique_ptr<jepsen::TortureCluster> cluster,
      StartCluster(is_cairn ? options.cairn : options.etcd, MembersOf(target), options, data.path()));
  CAIRN_ASSIGN_OR_RETURN(const std::size_t leader, cluster->FindLeader(kServerTimeout));
  return std::make_unique<Servers>(std::move(data), std::move(cluster), leader);
}

absl::StatusOr<std::unique_ptr<jepsen::TortureCluster>> StartCluster(const std::string& server,
                                                                     std::size_t nodes,
                                                                     const CompareOptions& options,
                                                                     const std::string& directory) {
  sync();  // The previous cluster's dirty pages must not slow this one.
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
