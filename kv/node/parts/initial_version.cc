
#include <algorithm>
#include <chrono>
#include <memory>
#include <stop_token>
#include <string>

#include "kv/membership/peer_caller.h"
#include "kv/node/parts/parts.h"
#include "kv/telemetry/log/log.h"
#include "raft/thread/thread.h"

namespace cairn::kv::node {
namespace {

// Raises a new cluster to the newest cluster version (docs/adr/0022-cluster-version.md).
//
// Only the cluster's first leader does that, and only in the run in which it was elected. Any other founder
// may have started late, in a cluster that an earlier release founded and that must still be able to go back.
// A cluster that is restored from a backup of cairn keeps the backup's version, and with it the way back.
class InitialVersion final : public Part {
 public:
  explicit InitialVersion(const PartContext& member)
      : member_(member),
        is_new_(member.FoundsCluster() && member.database().WantsNewestVersion().value_or(false)) {}

  void Start() override {
    thread_ = Thread("cairn-version", [this](const std::stop_token& stop) {
      is_new_ ? Raise(stop) : LogUnfinishedUpgrade(stop);
    });
  }
  void Stop(Stage stage, bool /*graceful*/) override {
    if (stage == Stage::kServing) thread_.RequestStop();
    if (stage == Stage::kClientsDrained) thread_.Stop();
  }

 private:
  using Clock = std::chrono::steady_clock;

  // Returns false if the member stops first.
  static bool Await(const std::stop_token& stop, const auto& holds) {
    while (!stop.stop_requested() && !holds()) SleepUnlessStopped(stop, std::chrono::milliseconds(20));
    return !stop.stop_requested();
  }

  [[nodiscard]] bool IsUnfinished() const {
    return member_.database().cluster_version() < kSupportedClusterVersion;
  }

  void LogUnfinishedUpgrade(const std::stop_token& stop) const {
    // A member that joins has yet to learn the version.
    while (IsUnfinished() && (!member_.replica.has_leader() || !member_.AwaitReadBarrier(stop).ok())) {
      SleepUnlessStopped(stop, std::chrono::milliseconds(500));
      if (stop.stop_requested()) return;
    }
    if (!IsUnfinished()) return;
    LogInfo(
        "the upgrade is not finished, so the cluster can go back to an earlier release; "
        "'cairnctl cluster finish-upgrade --dry-run' shows what finishing it changes",
        {{"cluster_version", std::to_string(member_.database().cluster_version())}});
  }

  void Raise(const std::stop_token& stop) const {
    raft::GroupStatus first;  // One reading, since the member may resign before a second.
    if (!Await(stop, [&] { return (first = member_.replica.status()).leader.has_value(); })) return;
    if (!first.is_leader()) return;
    Clock::time_point retry_at;
    while (Await(stop, [&] { return Clock::now() >= retry_at && AllVotersHaveStarted(); })) {
      const absl::Status status = member_.RaiseClusterVersion(kSupportedClusterVersion, stop);
      if (status.ok() || NamesAnEarlierRelease(status)) return;
      retry_at = Clock::now() + std::chrono::seconds(1);
    }
  }

  // Until then, etcd or a conversion may respond at a member's URL, and would pass for an earlier release.
  [[nodiscard]] bool AllVotersHaveStarted() const {
    const std::shared_ptr<const Members> members = member_.database().members();
    return std::ranges::all_of(members->members, [&](const MemberInfo& each) {
      return each.incarnation.has_value() || !members->config.IsVoter(each.id);
    });
  }

  const PartContext& member_;
  const bool is_new_;
  Thread thread_;
};

}  // namespace

std::unique_ptr<Part> MakeInitialVersion(const PartContext& member) {
  return std::make_unique<InitialVersion>(member);
}

}  // namespace cairn::kv::node
