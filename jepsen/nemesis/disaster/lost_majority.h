#pragma once

#include <optional>
#include <string>

#include "jepsen/nemesis/disaster/survivors.h"

namespace cairn::jepsen {

// A fault that destroys a majority for good. End() recovers as the runbook says: with --force-new-cluster on
// a survivor, or by restoring its snapshot.
//
// The manual allows both to lose what the survivor lacks. Begin() arranges that it lacks nothing that a
// client has seen, so the checkers need to excuse no loss.
class LostMajority : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) final;
  absl::Status End(TortureCluster& cluster) final;
  std::string outcome() const final {
    return restores_ ? "survivor's snapshot restored" : "new cluster forced";
  }
  std::optional<std::int64_t> restored_revision() const final { return restored_revision_; }

 private:
  // Runs first, in a healthy cluster.
  virtual absl::Status Prepare(TortureCluster& /*cluster*/, const Casualties& /*casualties*/, Rng& /*rng*/) {
    return absl::OkStatus();
  }
  // Injects the fault and checks the reaction. Some of the lost members may be down already.
  virtual absl::StatusOr<FaultRecord> Inject(TortureCluster& cluster, const Casualties& casualties,
                                             Rng& rng) = 0;

  absl::Status PrepareSurvivorLogs(TortureCluster& cluster) const;
  absl::Status ForceNewCluster(TortureCluster& cluster) const;
  absl::Status Restore(TortureCluster& cluster);

  Casualties casualties_;
  bool restores_ = false;
  std::string snapshot_;  // Its path.
  std::string token_;     // Of the restored cluster.
  std::optional<std::int64_t> restored_revision_;
};

}  // namespace cairn::jepsen
