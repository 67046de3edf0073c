// An isolated leader appends entries that never commit, while the others move on (Raft, Figure 7).
#include <fmt/format.h>

#include "jepsen/cluster/cluster.h"
#include "jepsen/cluster/prober.h"
#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/transfer.h"
#include "jepsen/nemesis/victims.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

using std::chrono::milliseconds;

constexpr std::chrono::seconds kStepDown{20};
constexpr milliseconds kElection{1000};

class DeposedLeader final : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    const auto old = cluster.FindLeader(kElection);
    if (!old.ok()) return FaultAt({}, "there was no leader");
    const bool delivers = rng.Chance(1, 2);
    StallLinksOf(cluster, *old);
    Prober(cluster, Prober::Only{*old}).FirstAcknowledgement(milliseconds(400)).IgnoreError();
    const bool stepped_down = PollUntil(kStepDown, [&] {
      const auto status = cluster.StatusOf(*old);
      return !status.ok() || !IsLeader(*status);
    });
    if (!stepped_down && !interrupted) {
      return absl::InternalError(
          fmt::format("n{} still leads after {} s without a quorum", *old + 1, kStepDown.count()));
    }
    // After a second leader change, the first probe is at an index where the old leader has a conflicting
    // entry.
    if (const auto next = cluster.FindLeader(kElection); next.ok()) {
      std::size_t third = 0;
      while (third == *old || third == *next) ++third;
      TransferLeadership(cluster, *next, third, kElection);
    }
    if (delivers) {
      // Isolate all members, so that they have no leader when the delayed messages arrive.
      for (std::size_t node = 0; node < cluster.size(); ++node) StallLinksOf(cluster, node);
      Pause(kElection);
    } else {
      SetLinksOf(cluster, *old, {.reset = true});
      Pause(milliseconds(50));
    }
    SetLinksOf(cluster, *old, {});
    return FaultAt({*old}, delivers ? "deposed; its messages arrive late" : "deposed; its messages are lost");
  }

  absl::Status End(TortureCluster& cluster) override {
    cluster.network().Heal();
    return absl::OkStatus();
  }
};

}  // namespace

std::unique_ptr<Nemesis> MakeDeposedLeader() { return std::make_unique<DeposedLeader>(); }

}  // namespace cairn::jepsen
