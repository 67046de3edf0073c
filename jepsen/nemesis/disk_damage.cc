// Damages a log segment or table of a stopped member. The member must give no wrong response, and must repair
// itself or ask to be replaced.
#include <fmt/format.h>

#include <filesystem>
#include <optional>
#include <system_error>
#include <utility>

#include "jepsen/cluster/damage.h"
#include "jepsen/cluster/server_log.h"
#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/victims.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kPeersCatchUp{60'000};
constexpr milliseconds kUntilReported{500};  // From reading damaged bytes to logging it.

class DiskDamage final : public Nemesis {
 public:
  explicit DiskDamage(DamageKind kind) : kind_(kind) {}

  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    node_ = PickVictim(cluster, rng);
    ServerNode& node = cluster.node(node_);
    node.Kill();
    start_ = std::chrono::steady_clock::now();
    node.rollback_log().LostData(start_, start_);
    // Damage to the last batch can look like a torn write, so no committed entry may depend on this copy.
    for (std::size_t other = 0; other < cluster.size(); ++other) {
      if (other != node_) CAIRN_RETURN_IF_ERROR(cluster.WaitServing(other, kPeersCatchUp));
    }
    std::error_code ignored;
    std::filesystem::remove(node.data() + "/repairs",
                            ignored);  // Resets the repair back-off.
    log_.emplace(node.config().log).NewLines();
    absl::StatusOr<InjectedDamage> damage = absl::NotFoundError("no table");
    if (rng.Chance(1, 2)) damage = DamageFile(node.data() + "/store", ".sst", kind_, rng);
    if (damage.ok()) table_ = *damage;
    if (absl::IsNotFound(damage.status())) damage = DamageFile(node.data() + "/log", ".log", kind_, rng);
    CAIRN_RETURN_IF_ERROR(damage.status());
    node.set_may_exit(true);
    CAIRN_RETURN_IF_ERROR(cluster.Start(node_));
    return FaultAt({node_}, damage->description);
  }

  absl::Status End(TortureCluster& cluster) override {
    CAIRN_RETURN_IF_ERROR(AwaitRepair(cluster));
    if (table_ && !reported_ && !replace_) {
      cluster.client().maintenance().HashKv(node_, 0).IgnoreError();  // Reads most tables.
      // Damage that stays unread would add up with later faults until no healthy majority is left.
      if (!table_->undo()) return absl::UnavailableError("cannot undo the damage");
      Pause(kUntilReported);
      CAIRN_RETURN_IF_ERROR(AwaitRepair(cluster));
    }
    cluster.node(node_).set_may_exit(false);
    if (!replace_) return absl::OkStatus();
    cluster.node(node_).Kill();
    CAIRN_RETURN_IF_ERROR(cluster.RemoveMember(node_));
    return cluster.AddMember(node_);
  }

  std::string outcome() const override {
    if (replace_) return "damaged member replaced at its request";
    return reported_ ? "damaged member repaired itself" : "damage had no effect";
  }

 private:
  // Waits until the member serves or asks to be replaced.
  absl::Status AwaitRepair(TortureCluster& cluster) {
    const auto poll = [&]() -> absl::Status {
      for (const std::string& line : log_->NewLines()) {
        reported_ = reported_ || ReportsDamage(line);
        replace_ = replace_ || (AsksForReplacement(line) && !cluster.options().self_managed);
      }
      if (replace_) return absl::OkStatus();
      // Restart once: an overlapping disk fault may have made it exit.
      if (!cluster.node(node_).running() && !std::exchange(restarted_, true))
        CAIRN_RETURN_IF_ERROR(cluster.Start(node_));
      return cluster.client().maintenance().Health(node_, {.timeout = milliseconds(1000)});
    };
    // The second round reads the lines that the member logged just before it served.
    absl::Status status = cluster.Retry(poll);
    if (status.ok()) status = cluster.Retry(poll);
    // A repair reopens the store within the same process.
    cluster.node(node_).rollback_log().LostData(start_, std::chrono::steady_clock::now());
    if (interrupted) return absl::CancelledError("interrupted");
    return Annotate(status, fmt::format("n{} neither repaired itself nor asked to be replaced", node_ + 1));
  }

  const DamageKind kind_;
  std::size_t node_ = 0;
  RollbackLog::Time start_;
  std::optional<ServerLog> log_;
  std::optional<InjectedDamage> table_;  // Unset for log damage, which startup always reads.
  bool reported_ = false;
  bool replace_ = false;
  bool restarted_ = false;
};

}  // namespace

std::unique_ptr<Nemesis> MakeDiskDamage(DamageKind kind) { return std::make_unique<DiskDamage>(kind); }

}  // namespace cairn::jepsen
