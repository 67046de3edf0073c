// Pauses members with SIGSTOP, and resumes them with SIGCONT.
#include <csignal>

#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/victims.h"

namespace cairn::jepsen {
namespace {

class PauseProcess final : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    paused_ = PickVictims(cluster, rng);
    for (const std::size_t node : paused_) cluster.node(node).Signal(SIGSTOP);
    return FaultAt(paused_, "paused");
  }

  absl::Status End(TortureCluster& cluster) override {
    for (const std::size_t node : paused_) cluster.node(node).Signal(SIGCONT);
    return absl::OkStatus();
  }

 private:
  std::vector<std::size_t> paused_;
};

}  // namespace

std::unique_ptr<Nemesis> MakePause() { return std::make_unique<PauseProcess>(); }

}  // namespace cairn::jepsen
