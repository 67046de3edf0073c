#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>
#include <fmt/format.h>
#include <pthread.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <set>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>

#include "cairn/command.pb.h"
#include "kv/api/async/sleep.h"
#include "kv/api/protocol/peer_messages.h"
#include "kv/membership/membership_monitor.h"
#include "kv/node/managed/leader_duties.h"
#include "kv/node/managed/probe_calls.h"
#include "kv/node/parts/parts.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/status.h"
#include "raft/transport/wire_convert.h"

namespace cairn::kv::node {
namespace {

// A waiting founder must be reached several times within kListenBeforeFounding.
constexpr std::chrono::milliseconds kProbeInterval{500};
// The leader's first report may be about the disk that this member had before its restart.
constexpr int kLossReports = 3;

// Probes the members that have no Raft stream, on the thread "cairn-members". So an empty one learns of the
// cluster, and this one learns of its own removal, even if all that it knew have been replaced.
class SelfManagement final : public Part {
 public:
  SelfManagement(const PartContext& member, MemberChanges& changes)
      : member_(member), leader_(member, changes) {}

  void Extend(ApiDependencies& api) override {
    api.cluster.self_managed = enabled_;
    if (enabled_)
      api.cluster.allows_auth =
          Annotate(JoinCredentials(member_.settings).CheckUsable(/*auth_enabled=*/true), "etcdserver");
  }

  void Start() override {
    if (!enabled_) return;
    thread_ = std::jthread([this](const std::stop_token& stop) { Run(stop); });
    pthread_setname_np(thread_.native_handle(), "cairn-members");
  }

  void Stop(Stage /*stage*/, bool /*graceful*/) override {
    leader_.Stop();
    thread_ = {};
  }

  absl::Status Step(const Tick& tick) override;
  bool ServePeer(raft::UnaryRequest& request) override;
  void Describe(cairn::v1::MemberDetails& details) const override;
  void AddMetrics(api::MetricFamilies& out) override;

 private:
  void Run(const std::stop_token& stop);
  [[nodiscard]] v1::MemberProbe OwnProbe() const;
  [[nodiscard]] bool SharesHistory(const v1::MemberProbe& peer) const;
  v1::MemberProbe Respond(const v1::MemberProbe& caller);
  std::set<std::string> ChooseUrls(const ClusterView& view, v1::MemberProbe& probe);
  void OnRound(const ProbeRound& round);
  [[nodiscard]] absl::Status DeclareFirstSize(const Members& members, const ProbeRound& round) const;

  const PartContext& member_;
  const bool enabled_ = member_.settings.self_managed;
  const raft::TlsCredentialsFor tls_ = member_.tls.outbound();
  LeaderDuties leader_;
  std::atomic<bool> probe_leader_{false};

  mutable absl::Mutex mu_;
  std::set<raft::NodeId> connected_ ABSL_GUARDED_BY(mu_);
  std::set<std::string> waiting_urls_ ABSL_GUARDED_BY(mu_);
  std::string problem_ ABSL_GUARDED_BY(mu_);
  int loss_reports_ ABSL_GUARDED_BY(mu_) = 0;
  absl::Status status_ ABSL_GUARDED_BY(mu_);
  std::jthread thread_;
};

absl::Status SelfManagement::Step(const Tick& tick) {
  if (!enabled_) return absl::OkStatus();
  leader_.Step();
  const absl::MutexLock lock(&mu_);
  connected_.clear();
  for (const raft::PeerStats& peer : tick.transport.peers) {
    if (peer.connected) connected_.insert(peer.id);
  }
  return status_;
}

v1::MemberProbe SelfManagement::OwnProbe() const {
  const raft::LineageTracker& lineage = member_.storage.lineage();
  const bool founds = lineage.log_is_empty() && lineage.known().committed.index == raft::Index{} &&
                      member_.database().members()->Find(member_.self()) != nullptr;
  v1::MemberProbe probe = ProbeOf(member_.settings);
  probe.set_state(founds ? v1::MemberProbe::FOUNDING : v1::MemberProbe::RUNNING);
  probe.set_cluster(member_.storage.identity().cluster.value());
  probe.set_member(member_.self().value());
  raft::ToWire(lineage.Describe(), *probe.mutable_lineage());
  return probe;
}

// A removal in another history says nothing about this one.
bool SelfManagement::SharesHistory(const v1::MemberProbe& peer) const {
  return peer.state() == v1::MemberProbe::RUNNING &&
         peer.cluster() == member_.storage.identity().cluster.value() &&
         !raft::FindContradiction(member_.storage.lineage().Describe(), raft::FromWire(peer.lineage()));
}

v1::MemberProbe SelfManagement::Respond(const v1::MemberProbe& caller) {
  const std::shared_ptr<const Members> members = member_.database().members();
  const raft::GroupStatus status = member_.replica.status();
  const raft::NodeId id{caller.member()};
  v1::MemberProbe response = OwnProbe();
  if (const MemberInfo* const leader = status.leader ? members->Find(*status.leader) : nullptr) {
    for (const std::string& url : leader->peer_urls) response.add_leader_urls(url);
  }
  response.set_caller_known(member_.storage.seen_peers().IncarnationOf(id).has_value());
  if (!SharesHistory(caller)) return response;
  leader_.NoteRunning(id);
  if (caller.probe_leader()) probe_leader_ = true;
  response.set_caller_removed(members->WasRemoved(id));
  response.set_caller_lost_entries(leader_.ShouldRejoin({.members = *members, .raft = status}, id));
  return response;
}

bool SelfManagement::ServePeer(raft::UnaryRequest& request) {
  if (!enabled_) return false;
  if (request.method == kEnrollPath) {
    leader_.ServeEnroll(std::move(request));
    return true;
  }
  if (request.method != kProbePath) return false;
  if (v1::MemberProbe caller; ParsePeerRequest(request, caller))
    request.respond(grpc::Status::OK, api::ToByteBuffer(Respond(caller)));
  return true;
}

std::set<std::string> SelfManagement::ChooseUrls(const ClusterView& view, v1::MemberProbe& probe) {
  std::set<std::string> urls;
  // If no founder is a member any longer, only these probes keep them from founding again.
  const auto is_member = [&](const std::string& url) { return view.members.HasPeerUrl(url, {}); };
  const auto has_stayed = [&](const ClusterEntry& entry) {
    return std::ranges::any_of(entry.urls, is_member);
  };
  if (!view.raft.leader || std::ranges::none_of(member_.settings.initial_cluster, has_stayed))
    urls = OtherFounderUrls(member_.settings);
  const bool all =
      probe_leader_.exchange(false) || (view.raft.is_leader() && view.members.declared_size == 0);
  for (const MemberInfo& peer : view.members.members) {
    const bool rejoins = leader_.ShouldRejoin(view, peer.id);
    if (rejoins) probe.set_probe_leader(true);
    const absl::MutexLock lock(&mu_);
    if (peer.id != view.raft.self && (all || rejoins || !connected_.contains(peer.id)))
      urls.insert(peer.peer_urls.begin(), peer.peer_urls.end());
  }
  return urls;
}

void SelfManagement::OnRound(const ProbeRound& round) {
  const absl::MutexLock lock(&mu_);
  waiting_urls_.clear();
  for (const auto& [url, peer] : round) {
    if (!peer.ok()) continue;
    if (peer->state() == v1::MemberProbe::EMPTY || peer->state() == v1::MemberProbe::FORMER)
      waiting_urls_.insert(url);
    if (!SharesHistory(*peer)) continue;
    leader_.NoteRunning(raft::NodeId{peer->member()});
    if (peer->caller_removed())
      status_.Update(
          RemovalError(fmt::format("member {:x} was removed, as {} reports", member_.self(), url)));
    if (peer->caller_lost_entries() && connected_.contains(raft::NodeId{peer->member()}) &&
        ++loss_reports_ >= kLossReports)
      status_.Update(MarkIdentityLost(absl::FailedPreconditionError(
          "its log lacks entries that it has acknowledged, as on an older copy of its disk")));
  }
}

// An earlier release would stop at the command.
absl::Status SelfManagement::DeclareFirstSize(const Members& members, const ProbeRound& round) const {
  if (!member_.Runs(api::BackgroundJob::kSelfManagement)) return absl::OkStatus();
  for (const MemberInfo& peer : members.members) {
    // A member that has not started is checked when it joins.
    if (peer.id == member_.self() || (!peer.incarnation && !members.config.IsVoter(peer.id))) continue;
    const auto agrees = [&](const std::string& url) {
      return round.at(url).ok() && round.at(url)->token() == member_.settings.cluster_token;
    };
    if (std::ranges::any_of(peer.peer_urls, agrees)) continue;
    return absl::UnavailableError(fmt::format(
        "member {:x} has not responded with --self-managed and the same --initial-cluster-token", peer.id));
  }
  v1::DeclareSize declare;
  declare.set_size(static_cast<std::uint32_t>(member_.settings.initial_cluster.size()));
  declare.set_initial(true);
  member_.replica.Propose(AsRoot(*member_.database().auth(),
                                 EncodeCommand(CommandKind::kDeclareSize, declare.SerializeAsString())),
                          [](const auto& /*retried*/) {});
  return absl::OkStatus();
}

void SelfManagement::Run(const std::stop_token& stop) {
  std::string logged;
  ProbeChannels channels;
  for (; !stop.stop_requested(); api::SleepUnlessStopped(stop, kProbeInterval)) {
    const std::shared_ptr<const Members> members = member_.database().members();
    const raft::GroupStatus status = member_.replica.status();
    v1::MemberProbe probe = OwnProbe();
    const std::set<std::string> urls = ChooseUrls({.members = *members, .raft = status}, probe);
    const ProbeRound round = ProbeAll(urls, probe, tls_, channels, stop);
    if (stop.stop_requested()) return;
    OnRound(round);
    std::string problem = leader_.obstacle();
    if (status.is_leader() && members->declared_size == 0 &&
        members->config == member_.replica.status().config)
      problem = MessageOf(DeclareFirstSize(*members, round));
    if (std::exchange(logged, problem) != problem && !problem.empty())
      LogInfo("self-management is waiting", {{"reason", problem}});
    const absl::MutexLock lock(&mu_);
    problem_ = problem;
  }
}

void SelfManagement::Describe(cairn::v1::MemberDetails& details) const {
  if (!enabled_) return;
  const std::shared_ptr<const Members> members = member_.database().members();
  details.set_self_managed(true);
  details.set_declared_size(members->declared_size);
  const absl::MutexLock lock(&mu_);
  details.set_membership_problem(problem_);
  for (auto& link : *details.mutable_links()) {
    const MemberInfo* const peer = members->Find(raft::NodeId{link.to()});
    link.set_waits_to_join(peer != nullptr && !link.stream() &&
                           std::ranges::find_first_of(peer->peer_urls, waiting_urls_) !=
                               peer->peer_urls.end());
  }
}

void SelfManagement::AddMetrics(api::MetricFamilies& out) {
  const std::shared_ptr<const Members> members = member_.database().members();
  out.Gauge("cairn_membership_declared_size", "Voters that a self-managed cluster should have; otherwise 0.",
            enabled_ ? members->declared_size : 0);
  out.Gauge("cairn_membership_voters", "Voters in the membership that this member has applied.",
            static_cast<double>(members->config.voters.size()));
  out.Gauge("cairn_membership_waiting", kWaitingMetricHelp, 0);
}

}  // namespace

absl::StatusOr<std::unique_ptr<Part>> MakeSelfManagement(const PartContext& member,
                                                         MemberChanges& member_changes) {
  if (member.settings.self_managed)
    CAIRN_RETURN_IF_ERROR(JoinCredentials(member.settings).CheckUsable(member.database().auth()->enabled));
  return std::make_unique<SelfManagement>(member, member_changes);
}

}  // namespace cairn::kv::node
