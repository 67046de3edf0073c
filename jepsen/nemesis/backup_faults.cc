#include <memory>
#include <thread>
#include <utility>

#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/nemesis.h"
#include "raft/base/status.h"
#include "raft/thread/thread.h"

namespace cairn::jepsen {
namespace {

using ArchiveState = ArchiveDestination::State;

}  // namespace

// Breaks the archive's destination. The cluster must not be affected.
absl::StatusOr<FaultRecord> InjectArchiveOutage(TortureCluster& cluster, Rng& rng) {
  const bool absent = rng.Chance(1, 2);
  CAIRN_RETURN_IF_ERROR(cluster.archive().Set(absent ? ArchiveState::kAbsent : ArchiveState::kFailing));
  return FaultAt({}, absent ? "the destination is absent" : "the destination fails",
                 [&cluster] { return cluster.archive().Set(ArchiveState::kWorking); });
}

// Fails writes between their steps, including after the object has appeared.
absl::StatusOr<FaultRecord> InjectArchiveFlapping(TortureCluster& cluster, Rng& rng) {
  const auto status = std::make_shared<absl::Status>();
  const auto flap = [&cluster, status, seed = rng.Next()](const std::stop_token& stop) {
    Rng own(seed);
    while (status->ok() && !stop.stop_requested()) {
      *status = cluster.archive().Set(own.Chance(1, 6) ? ArchiveState::kFailing : ArchiveState::kWorking);
      std::this_thread::sleep_for(std::chrono::microseconds(own.Below(1000)));
    }
  };
  const auto thread = std::make_shared<Thread>("torture-backup", flap);
  return FaultAt({}, "the destination fails intermittently", [&cluster, status, thread] {
    thread->Stop();
    return status->ok() ? cluster.archive().Set(ArchiveState::kWorking) : *status;
  });
}

// Saves a snapshot. Other faults may prevent that, but must not make it wrong.
absl::StatusOr<FaultRecord> InjectTakeSnapshot(TortureCluster& cluster, Rng& rng) {
  const std::size_t node = rng.Below(cluster.size());
  FaultRecord record = FaultAt({node}, "is asked for a snapshot");
  absl::StatusOr<SavedSnapshot> snapshot = SaveSnapshot(cluster, node);
  record.outcome = snapshot.ok() ? "snapshot saved" : "snapshot unavailable";
  if (absl::IsUnavailable(snapshot.status())) return record;
  CAIRN_RETURN_IF_ERROR(snapshot.status());
  record.snapshots.push_back(*std::move(snapshot));
  return record;
}

}  // namespace cairn::jepsen
