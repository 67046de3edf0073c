// All members crash, and a minority returns. It must serve what it had applied, from its own files.
#include "jepsen/nemesis/disaster/lost_majority.h"
#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/victims.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

// The majority returns later.
class TotalCrash final : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    const Casualties casualties = DrawCasualties(cluster, rng);
    // A member that has just started may lose all that it has applied since.
    CAIRN_RETURN_IF_ERROR(cluster.RunFor(kMaxRollback));
    CAIRN_RETURN_IF_ERROR(CrashAll(cluster, rng));
    FaultRecord record = FaultAt(casualties.survivors, "returned first after a crash of all");
    CAIRN_ASSIGN_OR_RETURN(record.snapshots, SnapshotSurvivors(cluster, casualties));
    return record;
  }
  absl::Status End(TortureCluster& cluster) override { return cluster.StartAll(); }
};

class LostQuorum final : public LostMajority {
  absl::StatusOr<FaultRecord> Inject(TortureCluster& cluster, const Casualties& casualties,
                                     Rng& rng) override {
    CAIRN_RETURN_IF_ERROR(CrashAll(cluster, rng));
    return FaultAt(casualties.lost, "never returned after a crash of all");
  }
};

}  // namespace

std::unique_ptr<Nemesis> MakeTotalCrash() { return std::make_unique<TotalCrash>(); }
std::unique_ptr<Nemesis> MakeLostQuorum() { return std::make_unique<LostQuorum>(); }

}  // namespace cairn::jepsen
