// Restarts a member with SIGTERM. It must shut down gracefully.
#include <fmt/format.h>

#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/victims.h"

namespace cairn::jepsen {
namespace {

constexpr std::chrono::milliseconds kRestartTimeout{20'000};

class Restart final : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(Cluster& cluster, Rng& rng) override {
    node_ = PickVictim(cluster, rng);
    Node& node = cluster.node(node_);
    if (!node.running()) return FaultAt({}, "no node to stop");
    const bool disk_ok = node.disk_works();
    const ExitStatus end = node.Stop(kRestartTimeout);
    if (!end.graceful() && disk_ok) {
      return absl::InternalError(fmt::format("n{} got SIGTERM and {} (timeout {} ms)", node_ + 1,
                                             end.description(), kRestartTimeout.count()));
    }
    return FaultAt({node_}, "stopped gracefully");
  }

  absl::Status End(Cluster& cluster) override { return cluster.Start(node_); }

 private:
  std::size_t node_ = 0;
};

}  // namespace

std::unique_ptr<Nemesis> MakeRestart() { return std::make_unique<Restart>(); }

}  // namespace cairn::jepsen
