// A volume is mounted over a directory that a member already uses. To the member, an exchange of two
// directories looks the same, and that needs no root.
#include <fcntl.h>
#include <fmt/format.h>

#include <cerrno>
#include <cstdio>

#include "jepsen/nemesis/disaster/survivors.h"
#include "jepsen/nemesis/nemesis.h"
#include "raft/base/files.h"
#include "raft/base/status.h"
#include "tests/jepsen/scripted/operator_fault.h"
#include "tests/jepsen/scripted/scripted_faults.h"

namespace cairn::jepsen {
namespace {

constexpr std::uint64_t kSyncsOfFirstStart = 30;  // Roughly.

// The directory that is not visible at the member's path. It is on the same file system.
std::string HiddenDirectoryOf(const ServerNode& node) { return node.config().directory + "/hidden"; }

absl::Status ExchangeWithHidden(const ServerNode& node, const std::string& path) {
  if (renameat2(AT_FDCWD, path.c_str(), AT_FDCWD, HiddenDirectoryOf(node).c_str(), RENAME_EXCHANGE) == 0)
    return absl::OkStatus();
  return absl::ErrnoToStatus(errno, "cannot exchange " + path);
}

absl::Status ShowEmptyDirectory(const ServerNode& node, const std::string& path) {
  files::RemoveTree(HiddenDirectoryOf(node));
  CAIRN_RETURN_IF_ERROR(files::MakeDirectory(HiddenDirectoryOf(node)));
  return ExchangeWithHidden(node, path);
}

// One member, or a majority after a crash of all, starts before its volume is there.
class LateMount final : public OperatorFault {
  absl::StatusOr<FaultRecord> Inject(TortureCluster& cluster, Rng& rng) override {
    const bool is_majority = rng.Chance(1, 3);
    const std::vector<std::size_t> late =
        is_majority ? DrawCasualties(cluster, rng).lost : std::vector{PickVictim(cluster, rng)};
    if (is_majority) {
      CAIRN_RETURN_IF_ERROR(CrashAll(cluster, rng));
    } else {
      cluster.Kill(late);
      ExpectServiceWithout(late);
    }
    for (const std::size_t node : late) {
      observer().Release(node);
      ForbidFounding(node);
      supervisor().Supervise(node);
      CAIRN_RETURN_IF_ERROR(ShowEmptyDirectory(cluster.node(node), cluster.node(node).data()));
    }
    CAIRN_RETURN_IF_ERROR(cluster.StartAll());
    if (!is_majority && cluster.options().self_managed && rng.Chance(1, 2))
      CAIRN_RETURN_IF_ERROR(observer().AwaitConvergence());  // A successor votes, on the empty directory.
    for (const std::size_t node : late) {
      CAIRN_RETURN_IF_ERROR(observer().ObserveFor(std::chrono::milliseconds(rng.Below(3000))));
      CAIRN_RETURN_IF_ERROR(ExchangeWithHidden(cluster.node(node), cluster.node(node).data()));
    }
    CrashAtSteps(late.back(), rng);
    return FaultAt(late, "started before the volume was mounted");
  }
};

// The volume appears while a successor creates its files. None of them may replace one of the volume's.
class MountRace final : public OperatorFault {
  absl::StatusOr<FaultRecord> Inject(TortureCluster& cluster, Rng& rng) override {
    const std::size_t victim = PickVictim(cluster, rng);
    ServerNode& node = cluster.node(victim);
    const auto holds = [&node] { return node.gate().holds(); };
    node.Kill();
    ExpectServiceWithout({victim});
    observer().Release(victim);
    supervisor().Supervise(victim);
    const std::optional<std::uint64_t> owner = StoredMemberId(node);
    const std::string former_member = node.data() + "/former-member";
    files::RemoveTree(former_member);  // That of an earlier fault.
    CAIRN_RETURN_IF_ERROR(ShowEmptyDirectory(node, node.data()));
    node.gate().HoldAt("/identity.new");
    CAIRN_RETURN_IF_ERROR(observer().Await(fmt::format("the admission of n{}", victim + 1), holds));
    const std::uint64_t syncs = rng.Below(kSyncsOfFirstStart);
    for (std::uint64_t i = 0; i < syncs; ++i) {
      node.gate().HoldAt("/");
      PollUntil(std::chrono::milliseconds(200), holds);
    }
    CAIRN_RETURN_IF_ERROR(ExchangeWithHidden(node, node.data()));
    node.gate().Release();
    CAIRN_RETURN_IF_ERROR(AwaitOwnDirectory(victim));
    if (StoredMemberId(node) != owner && !files::Size(former_member + "/identity").ok())
      return absl::DataLossError(fmt::format("n{} has overwritten the identity on its volume", victim + 1));
    return FaultAt({victim}, fmt::format("got its volume after {} syncs of a successor", syncs));
  }
};

// The member must stop, must exit once its files are back at the latest, and must find them intact.
class Overmount final : public OperatorFault {
  absl::StatusOr<FaultRecord> Inject(TortureCluster& cluster, Rng& rng) override {
    const std::size_t victim = PickVictim(cluster, rng);
    ServerNode& node = cluster.node(victim);
    const bool covers_log = rng.Chance(1, 2);
    const std::string path = covers_log ? node.data() + "/log" : node.data();
    constexpr std::string_view kNotice = "is no longer the storage that this member opened";
    ServerLog log = cluster.FollowLogs()[victim];
    ServerLog log_until_exit = cluster.FollowLogs()[victim];
    ExpectServiceWithout({victim});
    node.set_may_exit(true);
    CAIRN_RETURN_IF_ERROR(ShowEmptyDirectory(node, path));
    bool has_logged = false;
    const absl::Status noticed = observer().Await(fmt::format("n{} to notice the mount", victim + 1), [&] {
      has_logged = has_logged || log.HasNew(kNotice);
      return has_logged;
    });
    if (!noticed.ok()) node.Kill();
    CAIRN_RETURN_IF_ERROR(ExchangeWithHidden(node, path));
    const absl::Status exited = noticed.ok() ? AwaitFailure(node, log_until_exit, kNotice) : noticed;
    node.Kill();
    node.set_may_exit(false);
    CAIRN_RETURN_IF_ERROR(exited);
    CAIRN_RETURN_IF_ERROR(cluster.Start(victim));
    return FaultAt({victim}, covers_log ? "had its log directory covered" : "had its data directory covered");
  }
};

}  // namespace

std::unique_ptr<Nemesis> MakeOperatorLateMount() { return std::make_unique<LateMount>(); }
std::unique_ptr<Nemesis> MakeOperatorMountRace() { return std::make_unique<MountRace>(); }
std::unique_ptr<Nemesis> MakeOperatorOvermount() { return std::make_unique<Overmount>(); }

}  // namespace cairn::jepsen
