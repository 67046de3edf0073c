#include "jepsen/cluster/prober.h"

#include <grpcpp/client_context.h>

#include <csignal>

#include "jepsen/cluster/cluster.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

using std::chrono::milliseconds;
namespace pb = kv::client::pb;

constexpr milliseconds kInterval{5};
constexpr milliseconds kProbeTimeout{5000};
constexpr milliseconds kConnect{2000};

void InjectFault(TortureCluster& cluster, std::size_t node, LeaderFault fault) {
  if (fault == LeaderFault::kIsolate) return Isolate(cluster, node);
  cluster.node(node).Signal(fault == LeaderFault::kKill ? SIGKILL : SIGSTOP);
}

absl::Status HealFault(TortureCluster& cluster, std::size_t node, LeaderFault fault) {
  switch (fault) {
    case LeaderFault::kKill:
      cluster.node(node).Kill();
      return cluster.Start(node);
    case LeaderFault::kPause:
      cluster.node(node).Signal(SIGCONT);
      break;
    case LeaderFault::kIsolate:
      cluster.network().Heal();
      break;
  }
  return absl::OkStatus();
}

}  // namespace

struct Prober::Probe {
  grpc::ClientContext context;
  pb::DeleteRangeResponse response;
  grpc::Status status;
  std::unique_ptr<grpc::ClientAsyncResponseReader<pb::DeleteRangeResponse>> rpc;
};

Prober::Prober(TortureCluster& cluster, std::size_t except) {
  for (std::size_t node = 0; node < cluster.size(); ++node) {
    if (node != except) Connect(cluster.endpoints()[node]);
  }
}

Prober::Prober(TortureCluster& cluster, Only only) { Connect(cluster.endpoints()[only.node]); }

void Prober::Connect(const kv::client::Endpoint& endpoint) {
  const std::shared_ptr<grpc::Channel> channel = kv::client::MakeChannel(endpoint, {.own_connection = true});
  channel->WaitForConnected(std::chrono::system_clock::now() + kConnect);
  stubs_.push_back(pb::KV::NewStub(channel));
}

Prober::~Prober() {
  for (Probe* probe : running_) probe->context.TryCancel();
  queue_.Shutdown();
  void* tag = nullptr;
  bool ok = false;
  while (queue_.Next(&tag, &ok)) Finish(static_cast<Probe*>(tag));
}

void Prober::StartProbes() {
  pb::DeleteRangeRequest request;
  request.set_key("cairn-torture/failover-probe");
  for (const std::unique_ptr<pb::KV::Stub>& stub : stubs_) {
    auto probe = std::make_unique<Probe>();
    probe->context.set_deadline(std::chrono::system_clock::now() + kProbeTimeout);
    probe->rpc = stub->AsyncDeleteRange(&probe->context, request, &queue_);
    probe->rpc->Finish(&probe->response, &probe->status, probe.get());
    running_.insert(probe.release());
  }
}

void Prober::Finish(Probe* probe) {
  running_.erase(probe);
  delete probe;
}

absl::StatusOr<std::chrono::steady_clock::time_point> Prober::FirstAcknowledgement(milliseconds timeout) {
  const auto end = std::chrono::steady_clock::now() + timeout;
  auto next = std::chrono::steady_clock::now();
  while (!interrupted && std::chrono::steady_clock::now() < end) {
    if (std::chrono::steady_clock::now() >= next) {
      StartProbes();
      next += kInterval;
    }
    void* tag = nullptr;
    bool ok = false;
    const auto deadline = std::chrono::system_clock::now() + milliseconds(1);
    if (queue_.AsyncNext(&tag, &ok, deadline) != grpc::CompletionQueue::GOT_EVENT) continue;
    const auto now = std::chrono::steady_clock::now();
    auto* probe = static_cast<Probe*>(tag);
    const bool acknowledged = probe->status.ok();
    Finish(probe);
    if (acknowledged) return now;
  }
  return absl::DeadlineExceededError("no write was acknowledged before the timeout");
}

absl::StatusOr<std::chrono::nanoseconds> TimeFailover(TortureCluster& cluster, std::size_t leader,
                                                      LeaderFault fault, milliseconds timeout) {
  Prober prober(cluster, leader);  // Connects before the measurement starts.
  const auto injected_at = std::chrono::steady_clock::now();
  InjectFault(cluster, leader, fault);
  CAIRN_ASSIGN_OR_RETURN(const auto acknowledged_at, prober.FirstAcknowledgement(timeout));
  CAIRN_RETURN_IF_ERROR(HealFault(cluster, leader, fault));
  return acknowledged_at - injected_at;
}

}  // namespace cairn::jepsen
