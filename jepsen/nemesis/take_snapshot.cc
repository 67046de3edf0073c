// Saves a snapshot. Other faults may prevent that, but must not make it wrong.
#include <utility>

#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/victims.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

class TakeSnapshot final : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    const std::size_t node = rng.Below(cluster.size());
    FaultRecord record = FaultAt({node}, "is asked for a snapshot");
    absl::StatusOr<SavedSnapshot> snapshot = SaveSnapshot(cluster, node);
    if (absl::IsUnavailable(snapshot.status())) return record;
    CAIRN_RETURN_IF_ERROR(snapshot.status());
    saved_ = true;
    record.snapshots.push_back(*std::move(snapshot));
    return record;
  }
  absl::Status End(TortureCluster& /*cluster*/) override { return absl::OkStatus(); }
  std::string outcome() const override { return saved_ ? "snapshot saved" : "snapshot unavailable"; }

 private:
  bool saved_ = false;
};

}  // namespace

std::unique_ptr<Nemesis> MakeTakeSnapshot() { return std::make_unique<TakeSnapshot>(); }

}  // namespace cairn::jepsen
