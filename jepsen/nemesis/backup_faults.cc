#include <thread>
#include <utility>

#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/nemesis.h"
#include "raft/base/status.h"
#include "raft/thread/thread.h"

namespace cairn::jepsen {
namespace {

// Breaks the archive's destination. The cluster must not be affected.

using ArchiveState = ArchiveDestination::State;

class ArchiveOutage final : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    const bool absent = rng.Chance(1, 2);
    CAIRN_RETURN_IF_ERROR(cluster.archive().Set(absent ? ArchiveState::kAbsent : ArchiveState::kFailing));
    return FaultRecord{.node = {}, .detail = absent ? "the destination is absent" : "the destination fails"};
  }

  absl::Status End(TortureCluster& cluster) override { return cluster.archive().Set(ArchiveState::kWorking); }
};

// Fails writes between their steps, including after the object has appeared.
class ArchiveFlapping final : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    thread_ = Thread("torture-backup", [this, &cluster,
                                        own = Rng(rng.Next())](const std::stop_token& stop) mutable {
      while (status_.ok() && !stop.stop_requested()) {
        status_ = cluster.archive().Set(own.Chance(1, 6) ? ArchiveState::kFailing : ArchiveState::kWorking);
        std::this_thread::sleep_for(std::chrono::microseconds(own.Below(1000)));
      }
    });
    return FaultRecord{.node = {}, .detail = "the destination fails intermittently"};
  }

  absl::Status End(TortureCluster& cluster) override {
    thread_ = {};
    CAIRN_RETURN_IF_ERROR(status_);
    return cluster.archive().Set(ArchiveState::kWorking);
  }

 private:
  absl::Status status_;
  Thread thread_;
};

}  // namespace

std::unique_ptr<Nemesis> MakeArchiveOutage() { return std::make_unique<ArchiveOutage>(); }
std::unique_ptr<Nemesis> MakeArchiveFlapping() { return std::make_unique<ArchiveFlapping>(); }

namespace {

// Saves a snapshot. Other faults may prevent that, but must not make it wrong.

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
