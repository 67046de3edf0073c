// One member fails at every start, until the operator repairs its host.
#include <absl/cleanup/cleanup.h>
#include <fmt/format.h>

#include "jepsen/nemesis/nemesis.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"
#include "tests/jepsen/scripted/operator_fault.h"
#include "tests/jepsen/scripted/scripted_faults.h"

namespace cairn::jepsen {
namespace {

constexpr std::chrono::seconds kCrashLoopTime{15};
// Three are free, and the back-off allows three more in that time. Without it there is one every second.
constexpr int kMaxLoopAdmissions = 7;

// With --self-managed the member is empty, so it could take a new ID at each start.
class WrongSetting final : public OperatorFault {
  absl::StatusOr<FaultRecord> Inject(TortureCluster& cluster, Rng& rng) override {
    const std::size_t victim = PickVictim(cluster, rng);
    cluster.node(victim).Kill();
    if (cluster.options().self_managed) CAIRN_RETURN_IF_ERROR(LoseVolume(victim));
    ExpectServiceWithout({victim});
    for (const std::vector<std::string>& setting : WrongSettings(cluster, victim, rng)) {
      observer().rules().Bar(victim, fmt::format("it has {}", JoinText(setting, " ")));
      for (std::uint64_t starts = rng.Between(1, 3); starts > 0; --starts)
        CAIRN_RETURN_IF_ERROR(CheckStartFails(cluster, victim, setting));
    }
    observer().rules().Unbar(victim);
    CAIRN_RETURN_IF_ERROR(cluster.Start(victim));
    CrashAtSteps(victim, rng);
    return FaultAt({victim}, "restarted with wrong settings");
  }

  static std::vector<std::vector<std::string>> WrongSettings(TortureCluster& cluster, std::size_t victim,
                                                             Rng& rng) {
    const std::string& directory = cluster.node(victim).config().directory;
    const std::string missing = directory + "/missing";
    std::vector<std::vector<std::string>> settings = {
        {"--archive=" + directory + "/archive", "--archive-key-file=" + missing},
        {"--auth-token=jwt,sign-method=RS256,priv-key=" + missing},
        {"--listen-metrics-urls=" + cluster.node(PickOther(cluster, victim, rng)).client_url()}};
    if (cluster.options().secure) settings.push_back({"--key-file=" + missing});
    return settings;
  }

  absl::Status CheckStartFails(TortureCluster& cluster, std::size_t victim,
                               const std::vector<std::string>& setting) {
    ServerNode& node = cluster.node(victim);
    const absl::Cleanup repair = [&node, program = node.program()] {
      node.Kill();
      node.set_may_exit(false);
      node.program() = program;
    };
    node.set_may_exit(true);
    node.program().flags.insert(node.program().flags.end(), setting.begin(), setting.end());
    CAIRN_RETURN_IF_ERROR(cluster.Start(victim));
    CAIRN_ASSIGN_OR_RETURN(const ExitStatus end, AwaitExit(node));
    if (!end.ExitedWith(1) && !end.ExitedWith(2))
      return absl::InternalError(
          fmt::format("with {}, n{} {}", setting.back(), victim + 1, end.description()));
    return observer().AwaitSample();
  }
};

// No check of the settings can foresee this failure, so the leader has to limit the admissions.
class CrashLoop final : public OperatorFault {
  absl::StatusOr<FaultRecord> Inject(TortureCluster& cluster, Rng& rng) override {
    const std::size_t victim = PickVictim(cluster, rng);
    ServerNode& node = cluster.node(victim);
    CAIRN_RETURN_IF_ERROR(LoseVolume(victim));
    ExpectServiceWithout({victim});
    CAIRN_RETURN_IF_ERROR(observer().AwaitSample());
    const std::size_t witness = PickOther(cluster, victim, rng);
    const auto before = cluster.StatusOf(witness);
    const auto end = std::chrono::steady_clock::now() + kCrashLoopTime;
    const auto is_over = [end] { return std::chrono::steady_clock::now() >= end; };
    int admissions = 0;
    while (!is_over()) {
      node.gate().HoldAt("/identity.new");  // It is written after the admission.
      CAIRN_RETURN_IF_ERROR(cluster.Start(victim));
      CAIRN_RETURN_IF_ERROR(
          observer().Await("an admission", [&] { return node.gate().holds() || is_over(); }));
      if (!is_over()) ++admissions;
      node.Kill();
      node.gate().Release();
      CAIRN_RETURN_IF_ERROR(node.Wipe());
    }
    // A new leader counts from zero.
    const auto after = cluster.StatusOf(witness);
    if (admissions > kMaxLoopAdmissions && before.ok() && after.ok() &&
        before->raftterm() == after->raftterm()) {
      return absl::InternalError(
          fmt::format("one leader gave n{} {} IDs in {} s", victim + 1, admissions, kCrashLoopTime.count()));
    }
    CAIRN_RETURN_IF_ERROR(cluster.Start(victim));
    return FaultAt({victim}, fmt::format("crashed after each of {} admissions", admissions));
  }
};

}  // namespace

std::unique_ptr<Nemesis> MakeOperatorSetting() { return std::make_unique<WrongSetting>(); }
std::unique_ptr<Nemesis> MakeOperatorCrashLoop() { return std::make_unique<CrashLoop>(); }

}  // namespace cairn::jepsen
