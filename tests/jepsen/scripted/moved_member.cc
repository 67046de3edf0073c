// A member listens at another address than before, and its old host may boot again.
//
// The node plays the new host, so that the workloads follow it. Its hidden port is the new peer port.
#include <absl/cleanup/cleanup.h>
#include <absl/strings/str_replace.h>
#include <fmt/format.h>
#include <sys/socket.h>

#include <utility>

#include "jepsen/cluster/ports.h"
#include "jepsen/nemesis/disaster/survivors.h"
#include "jepsen/nemesis/nemesis.h"
#include "raft/base/status.h"
#include "raft/base/unique_fd.h"
#include "tests/jepsen/scripted/operator_fault.h"
#include "tests/jepsen/scripted/scripted_faults.h"

namespace cairn::jepsen {
namespace {

// The members report a process that they have rejected for 5 s.
constexpr std::chrono::milliseconds kUntilCopyIsReported{10'000};
// A namesake at another URL may replace a member after 10 s of silence.
constexpr std::chrono::milliseconds kUntilPlaceIsVacant{15'000};

std::string NewPeerUrl(const ServerNode& node) { return node.config().url(node.config().hidden_port); }

// Takes effect at the node's next start. The last value of a flag counts.
void ConfigureNewHost(TortureCluster& cluster, ServerNode& node) {
  const std::string url = NewPeerUrl(node);
  std::vector<std::string>& flags = node.program().flags;
  flags.push_back("--listen-peer-urls=" + url);
  flags.push_back("--initial-advertise-peer-urls=" + url);
  flags.push_back("--initial-cluster=" +
                  absl::StrReplaceAll(cluster.initial_cluster(), {{node.config().peer_url(), url}}));
  flags.emplace_back("--initial-cluster-state=existing");
}

// The host has the node's name and peer URL, and no data. REQUIRES: before ConfigureNewHost().
absl::StatusOr<Outsider> MakeOldHost(TortureCluster& cluster, std::size_t node) {
  const NodeConfig& config = cluster.node(node).config();
  CAIRN_ASSIGN_OR_RETURN(Outsider host,
                         MakeOutsider(cluster, node, config.name, "old-host-of-" + config.name));
  host.node->program().flags.push_back("--listen-peer-urls=" + config.url(config.peer_port));
  host.node->program().flags.push_back("--initial-advertise-peer-urls=" + config.peer_url());
  return host;
}

// `member update` for the member that runs on `node`.
absl::Status RecordPeerUrl(TortureCluster& cluster, std::size_t node, const std::string& url) {
  return cluster.Retry([&]() -> absl::Status {
    CAIRN_ASSIGN_OR_RETURN(const kv::client::pb::StatusResponse status, cluster.StatusOf(node));
    return cluster.client().cluster().MemberUpdate(status.header().member_id(), {url}).status();
  });
}

// Ends by moving the member back, with its volume.
class AddressChange : public OperatorFault {
  // May change the node's flags. Returns the fault's description.
  virtual absl::StatusOr<std::string> RunElsewhere(TortureCluster& cluster, std::size_t victim, Rng& rng) = 0;

  absl::StatusOr<FaultRecord> Inject(TortureCluster& cluster, Rng& rng) final {
    const std::size_t victim = PickVictim(cluster, rng);
    ServerNode& node = cluster.node(victim);
    absl::Cleanup restore_flags = [&node, program = node.program()] { node.program() = program; };
    CAIRN_ASSIGN_OR_RETURN(const std::string action, RunElsewhere(cluster, victim, rng));
    CAIRN_RETURN_IF_ERROR(observer().AwaitConvergence());
    CAIRN_RETURN_IF_ERROR(RecordPeerUrl(cluster, victim, node.config().peer_url()));
    ExpectServiceWithout({victim});
    node.Kill();
    std::move(restore_flags).Invoke();
    CAIRN_RETURN_IF_ERROR(cluster.Start(victim));
    return FaultAt({victim}, action);
  }

 protected:
  // As many other members as may be down while `victim` completes the quorum.
  static std::vector<std::size_t> MinorityBeside(const TortureCluster& cluster, std::size_t victim) {
    std::vector<std::size_t> nodes;
    for (std::size_t i = 1; 2 * i < cluster.size(); ++i) nodes.push_back((victim + i) % cluster.size());
    return nodes;
  }
};

// As behind NAT or a stale DNS record: the member dials its peers, and nobody reaches its URL.
class UnreachableRestart final : public AddressChange {
  absl::StatusOr<std::string> RunElsewhere(TortureCluster& cluster, std::size_t victim, Rng& rng) override {
    const std::size_t witness = (victim + cluster.size() - 1) % cluster.size();
    CAIRN_RETURN_IF_ERROR(ForgetEarlierCopies(cluster, witness));
    const bool completes_quorum = rng.Chance(1, 2);
    if (completes_quorum) cluster.Kill(MinorityBeside(cluster, victim));
    ServerNode& node = cluster.node(victim);
    node.Kill();
    CAIRN_ASSIGN_OR_RETURN(const UniqueFd listener, ListenSilently(node.config().peer_port));
    node.program().flags.push_back("--listen-peer-urls=" + NewPeerUrl(node));
    ServerLog log = cluster.FollowLogs()[victim];
    CAIRN_RETURN_IF_ERROR(cluster.Start(victim));

    CAIRN_RETURN_IF_ERROR(observer().ObserveFor(kUntilCopyIsReported));
    CAIRN_ASSIGN_OR_RETURN(const bool has_finding, DoctorFindsCopy(witness));
    if (has_finding || log.HasNew(kRejectionWarning))
      return absl::InternalError(fmt::format("n{} has its own data, and is reported as a copy", victim + 1));
    CAIRN_RETURN_IF_ERROR(Annotate(AwaitWrite(cluster, victim),
                                   fmt::format("n{} has its own data, and accepts no write", victim + 1)));
    CAIRN_RETURN_IF_ERROR(cluster.StartAll());
    return completes_quorum ? "restarted where nobody reaches it, and completed the quorum"
                            : "restarted where nobody reaches it";
  }

  // The members list the copy of an earlier fault for a while after it has stopped.
  absl::Status ForgetEarlierCopies(TortureCluster& cluster, std::size_t witness) {
    CAIRN_ASSIGN_OR_RETURN(const bool has_finding, DoctorFindsCopy(witness));
    if (!has_finding) return absl::OkStatus();
    cluster.KillAll();
    CAIRN_RETURN_IF_ERROR(cluster.StartAll());
    return observer().AwaitConvergence();
  }

  // Makes the calls to a proxy hang. With namespaces they do not get here, and are refused instead.
  static absl::StatusOr<UniqueFd> ListenSilently(std::uint16_t port) {
    CAIRN_ASSIGN_OR_RETURN(UniqueFd listener, BindPort(port));
    if (listen(listener.get(), SOMAXCONN) != 0)
      return absl::UnavailableError(fmt::format("cannot listen on port {}", port));
    return listener;
  }
};

// After a power loss, the old host boots together with members that lack the latest writes.
class OldHostBoots final : public AddressChange {
  absl::StatusOr<std::string> RunElsewhere(TortureCluster& cluster, std::size_t victim, Rng& rng) override {
    ServerNode& node = cluster.node(victim);
    const bool records_url = rng.Chance(1, 2);
    CAIRN_ASSIGN_OR_RETURN(const Outsider old_host, MakeOldHost(cluster, victim));
    ConfigureNewHost(cluster, node);
    CAIRN_RETURN_IF_ERROR(SaveVolume(cluster, victim));
    CAIRN_RETURN_IF_ERROR(MoveVolumeCopy(node, *old_host.node));
    if (records_url) CAIRN_RETURN_IF_ERROR(RecordPeerUrl(cluster, victim, NewPeerUrl(node)));
    // Only a member that has seen the move can tell that the old host's log is older.
    CAIRN_RETURN_IF_ERROR(AwaitWritesWithout(cluster, victim));
    CAIRN_RETURN_IF_ERROR(cluster.RunFor(kMaxRollback));

    const std::vector<std::size_t> lagging = MinorityBeside(cluster, victim);
    cluster.Kill(lagging);
    CAIRN_RETURN_IF_ERROR(AwaitWrite(cluster, victim));
    CAIRN_RETURN_IF_ERROR(CrashAll(cluster, rng));
    for (const std::size_t each : lagging) CAIRN_RETURN_IF_ERROR(cluster.Start(each));
    CAIRN_RETURN_IF_ERROR(StartRejected({&old_host, 1}));

    // The new host comes before the rest, since a cluster with a leader admits an older log at its URL.
    CAIRN_RETURN_IF_ERROR(cluster.Start(victim));
    CAIRN_RETURN_IF_ERROR(AwaitOwnDirectory(victim));
    CAIRN_RETURN_IF_ERROR(cluster.StartAll());
    ExpectServiceWithout({});
    CAIRN_RETURN_IF_ERROR(CheckStayRejected({&old_host, 1}));
    return fmt::format("moved {} `member update`, and its old host booted", records_url ? "with" : "without");
  }
};

// An empty new host replaces the member. Later it is down, while the old host runs.
class RetiredHost final : public AddressChange {
  absl::StatusOr<std::string> RunElsewhere(TortureCluster& cluster, std::size_t victim, Rng& rng) override {
    ServerNode& node = cluster.node(victim);
    const bool by_command = rng.Chance(2, 3);
    CAIRN_ASSIGN_OR_RETURN(const Outsider old_host, MakeOldHost(cluster, victim));
    // Without a command, only its files tell the old host from a successor.
    if (!by_command || rng.Chance(1, 2)) {
      CAIRN_RETURN_IF_ERROR(SaveVolume(cluster, victim));
      CAIRN_RETURN_IF_ERROR(MoveVolumeCopy(node, *old_host.node));
    }
    CAIRN_RETURN_IF_ERROR(LoseVolume(victim));
    ExpectServiceWithout({victim});
    ConfigureNewHost(cluster, node);
    CAIRN_RETURN_IF_ERROR(by_command ? cluster.Retry([&] { return ReplaceByCommands(cluster, victim); })
                                     : cluster.Start(victim));
    CAIRN_RETURN_IF_ERROR(observer().AwaitConvergence());

    observer().rules().Bar(victim, "that host had been replaced");
    // Otherwise the observer would report the client URL, and not the admission.
    old_host.node->program().flags.push_back("--advertise-client-urls=" + node.client_url());
    CAIRN_RETURN_IF_ERROR(old_host.node->Start());
    node.Kill();
    CAIRN_RETURN_IF_ERROR(observer().ObserveFor(kUntilPlaceIsVacant));
    CAIRN_RETURN_IF_ERROR(cluster.Start(victim));
    CAIRN_RETURN_IF_ERROR(CheckStayRejected({&old_host, 1}));
    return by_command ? "was replaced by commands, and its retired host booted"
                      : "was replaced by a namesake, and its old host booted";
  }

  // As `cairnctl member replace` does for a new peer URL. It may be repeated after any error.
  static absl::Status ReplaceByCommands(TortureCluster& cluster, std::size_t node) {
    const absl::StatusOr<std::uint64_t> old_member = cluster.MemberId(node);
    if (!old_member.ok())
      return absl::IsNotFound(old_member.status()) ? absl::OkStatus() : old_member.status();
    kv::client::Cluster& commands = cluster.client().cluster();
    const std::string url = NewPeerUrl(cluster.node(node));
    const absl::Status added = commands.MemberAdd({url}, kv::client::MemberKind::kLearner).status();
    CAIRN_ASSIGN_OR_RETURN(const kv::client::pb::MemberListResponse list, commands.MemberList());
    for (const kv::client::pb::Member& member : list.members()) {
      if (member.peerurls(0) != url) continue;
      CAIRN_RETURN_IF_ERROR(cluster.Start(node));
      return commands.MemberReplace(*old_member, member.id()).status();
    }
    return absl::UnavailableError(fmt::format("{} is not listed: {}", url, MessageOf(added)));
  }
};

}  // namespace

std::unique_ptr<Nemesis> MakeOperatorUnreachable() { return std::make_unique<UnreachableRestart>(); }
std::unique_ptr<Nemesis> MakeOperatorMove() { return std::make_unique<OldHostBoots>(); }
std::unique_ptr<Nemesis> MakeOperatorRetire() { return std::make_unique<RetiredHost>(); }

}  // namespace cairn::jepsen
