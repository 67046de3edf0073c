#include "tests/jepsen/scripted/operator_fault.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <fstream>
#include <string>
#include <string_view>
#include <system_error>

#include "jepsen/cluster/cairnctl.h"
#include "jepsen/nemesis/disaster/survivors.h"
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

namespace {

std::set<std::uint64_t> IdsInFile(const std::string& path, std::string_view label) {
  std::set<std::uint64_t> ids;
  std::ifstream file(path);
  for (std::string line; std::getline(file, line);) {
    std::uint64_t id = 0;
    if (line.starts_with(label) &&
        std::from_chars(line.data() + label.size(), line.data() + line.size(), id, 16).ec == std::errc())
      ids.insert(id);
  }
  return ids;
}

}  // namespace

std::optional<std::uint64_t> StoredMemberId(const ServerNode& node) {
  const std::set<std::uint64_t> ids = IdsInFile(node.data() + "/identity", "member ");
  return ids.empty() ? std::nullopt : std::optional(*ids.begin());
}

std::set<std::uint64_t> StoredPeerIds(const ServerNode& node) {
  return IdsInFile(node.data() + "/peers", "peer ");
}

namespace {

namespace pb = kv::client::pb;

constexpr char kOutsiderKey[] = "outsider";
constexpr std::chrono::milliseconds kServiceProbeInterval{250};
// A dead stream is closed after 2 s, and an older log waits for another 2 s.
constexpr std::chrono::milliseconds kUntilOutsiderIsAdmitted{6000};
// Short, since the member may be down.
constexpr kv::client::CallOptions kClusterIdCall{.timeout = std::chrono::milliseconds(50),
                                                 .dial_timeout = std::chrono::milliseconds(10)};

}  // namespace

absl::StatusOr<FaultRecord> OperatorFault::Begin(TortureCluster& cluster, Rng& rng) {
  cluster_ = &cluster;
  supervisor_.emplace(cluster);
  CAIRN_RETURN_IF_ERROR(observer_.emplace(cluster).Start());
  CAIRN_RETURN_IF_ERROR(AdoptClusterId(0));
  observer_->set_check([this] { return Poll(); });
  CAIRN_ASSIGN_OR_RETURN(FaultRecord record, Inject(cluster, rng));
  // First, since a member that is about to exit would count as converged.
  for (std::size_t node = 0; node < cluster.size(); ++node) CAIRN_RETURN_IF_ERROR(AwaitOwnDirectory(node));
  CAIRN_RETURN_IF_ERROR(observer_->AwaitConvergence(crashes_ ? &*crashes_ : nullptr));
  supervisor_->ReleaseAll();
  for (std::size_t node = 0; node < cluster.size(); ++node) {
    CAIRN_RETURN_IF_ERROR(CheckServesOwnCluster(node));
    CAIRN_RETURN_IF_ERROR(CheckPeerRecords(node));
  }
  return record;
}

void OperatorFault::ExpectServiceWithout(const std::vector<std::size_t>& victims) {
  healthy_.clear();
  for (std::size_t node = 0; node < cluster_->size(); ++node) {
    if (std::ranges::count(victims, node) == 0) healthy_.push_back(node);
  }
}

absl::Status OperatorFault::AdoptClusterId(std::size_t node) {
  return cluster_->Retry([&] {
    const absl::StatusOr<pb::StatusResponse> status = cluster_->client().maintenance().Status(node);
    if (status.ok()) cluster_id_ = status->header().cluster_id();
    return status.status();
  });
}

absl::Status OperatorFault::LoseVolume(std::size_t node) {
  cluster_->node(node).Kill();
  observer_->Retire(node);
  ForbidFounding(node);
  return cluster_->node(node).Wipe();
}

void OperatorFault::ForbidFounding(std::size_t node) {
  if (!cluster_->options().self_managed)
    cluster_->node(node).SetMembership({.initial_cluster = cluster_->initial_cluster(), .joins = true});
}

StepCrashes* OperatorFault::CrashAtSteps(std::size_t joiner, Rng& rng) {
  return &crashes_.emplace(*cluster_, joiner, rng.Next());
}

absl::StatusOr<ExitStatus> OperatorFault::AwaitExit(ServerNode& node) {
  CAIRN_RETURN_IF_ERROR(observer_->Await("the exit of " + node.config().name, [&] {
    node.PollExit();
    return node.last_exit().has_value();
  }));
  return node.last_exit().value();
}

absl::Status OperatorFault::AwaitFailure(ServerNode& node, ServerLog& log, std::string_view words) {
  CAIRN_ASSIGN_OR_RETURN(const ExitStatus end, AwaitExit(node));
  if (end.ExitedWith(1) && log.HasNew(words)) return absl::OkStatus();
  return absl::InternalError(fmt::format("{} had to log \"{}\" and exit with 1, and {}: see {}",
                                         node.config().name, words, end.description(), node.config().log));
}

absl::Status OperatorFault::PutOutsiderKey(const Outsider& outsider) {
  pb::PutRequest request;
  request.set_key(kOutsiderKey);
  return outsider.client->kv()
      .Put(request, {.timeout = std::chrono::seconds(1), .dial_timeout = std::chrono::milliseconds(100)})
      .status();
}

absl::Status OperatorFault::StartRejected(std::span<const Outsider> outsiders) {
  std::vector<ServerLog> logs;
  for (const Outsider& outsider : outsiders) {
    logs.emplace_back(outsider.node->config().log).NewLines();
    CAIRN_RETURN_IF_ERROR(outsider.node->Start());
  }
  for (ServerLog& log : logs) {
    CAIRN_RETURN_IF_ERROR(AwaitWhileRejected(outsiders, fmt::format("the warning \"{}\"", kRejectionWarning),
                                             [&] { return log.HasNew(kRejectionWarning); }));
  }
  return absl::OkStatus();
}

absl::Status OperatorFault::CheckStayRejected(std::span<const Outsider> outsiders) {
  const auto end = std::chrono::steady_clock::now() + kUntilOutsiderIsAdmitted;
  return AwaitWhileRejected(outsiders, "the end of the observation",
                            [end] { return std::chrono::steady_clock::now() >= end; });
}

absl::Status OperatorFault::AwaitWhileRejected(std::span<const Outsider> outsiders, const std::string& what,
                                               absl::FunctionRef<bool()> condition) {
  absl::Status status;
  const absl::Status waited = observer_->Await(what, [&] {
    for (const Outsider& outsider : outsiders) {
      const NodeConfig& config = outsider.node->config();
      if (const std::optional<ExitStatus> end = outsider.node->PollExit()) {
        status.Update(absl::InternalError(
            fmt::format("a second process had to wait, and {}: see {}", end->description(), config.log)));
      } else if (PutOutsiderKey(outsider).ok()) {
        status.Update(absl::DataLossError("a second process has acknowledged a write: see " + config.log));
      }
    }
    return !status.ok() || condition();
  });
  return waited.ok() ? status : waited;
}

absl::StatusOr<bool> OperatorFault::DoctorFindsCopy(std::size_t node) {
  std::string report;
  CAIRN_RETURN_IF_ERROR(cluster_->Retry([&]() -> absl::Status {
    CAIRN_ASSIGN_OR_RETURN(report, Cairnctl(*cluster_, node).Output({"doctor", "-w", "json"}));
    if (report.contains("\"findings\"")) return absl::OkStatus();
    return absl::UnavailableError("doctor gives no report: " + report);
  }));
  return report.contains("\"copy\"");
}

absl::Status OperatorFault::Poll() {
  CAIRN_RETURN_IF_ERROR(supervisor_->Poll());
  if (std::chrono::steady_clock::now() < next_probe_) return absl::OkStatus();
  for (std::size_t node = 0; node < cluster_->size(); ++node) {
    const auto status = cluster_->client().maintenance().Status(node, kClusterIdCall);
    if (status.ok()) CAIRN_RETURN_IF_ERROR(CheckClusterId(node, status->header().cluster_id()));
  }
  for (const std::size_t node : healthy_) {
    CAIRN_RETURN_IF_ERROR(
        Annotate(AwaitWrite(*cluster_, node), fmt::format("n{} is healthy, and accepts no write", node + 1)));
  }
  next_probe_ = std::chrono::steady_clock::now() + kServiceProbeInterval;
  return absl::OkStatus();
}

absl::Status OperatorFault::CheckClusterId(std::size_t node, std::uint64_t id) const {
  if (id == cluster_id_) return absl::OkStatus();
  return absl::DataLossError(
      fmt::format("n{} serves the clients of cluster {:x} as a member of {:x}", node + 1, cluster_id_, id));
}

absl::Status OperatorFault::AwaitOwnDirectory(std::size_t node) {
  const auto runs_on_it = [&] {
    const absl::StatusOr<pb::StatusResponse> status = cluster_->StatusOf(node);
    return status.ok() && status->header().member_id() == StoredMemberId(cluster_->node(node));
  };
  return observer_->Await(fmt::format("n{} to be the member that its data directory names", node + 1),
                          runs_on_it, crashes_ ? &*crashes_ : nullptr);
}

absl::Status OperatorFault::CheckServesOwnCluster(std::size_t node) {
  pb::RangeRequest request;
  request.set_key(kOutsiderKey);
  const auto read = [&] { return cluster_->client().kv().GetAt(node, request); };
  CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse found, cluster_->RetryForValue(read));
  CAIRN_RETURN_IF_ERROR(CheckClusterId(node, found.header().cluster_id()));  // Poll() may have missed it.
  if (found.kvs().empty()) return absl::OkStatus();
  return absl::DataLossError(fmt::format("n{} has a key that an outsider's client wrote", node + 1));
}

// All nodes are voters, so their directories name all members.
absl::Status OperatorFault::CheckPeerRecords(std::size_t node) {
  return observer_->Await(fmt::format("n{} to drop the removed members from its file `peers`", node + 1),
                          [&] {
                            std::set<std::uint64_t> removed = StoredPeerIds(cluster_->node(node));
                            for (std::size_t other = 0; other < cluster_->size(); ++other)
                              removed.erase(StoredMemberId(cluster_->node(other)).value_or(0));
                            return removed.empty();
                          });
}

}  // namespace cairn::jepsen
