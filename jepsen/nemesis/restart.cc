// Restarts a member with SIGTERM. It must shut down gracefully.
#include <fmt/format.h>

#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/victims.h"

namespace cairn::jepsen {
namespace {

constexpr std::chrono::milliseconds kRestartPatience{20'000};

class Restart final : public Nemesis {
 public:
  absl::StatusOr<Strike> Begin(Cluster& cluster, Rng& rng) override {
    node_ = PickVictim(cluster, rng);
    Node& node = cluster.node(node_);
    if (!node.running()) return StrikeAt({}, "no node to stop");
    const bool can = node.disk_works();
    const ProcessEnd end = node.Stop(kRestartPatience);
    if (!end.orderly() && can) {
      return absl::InternalError(fmt::format("n{} got SIGTERM and {} (timeout {} ms)", node_ + 1, end.words(),
                                             kRestartPatience.count()));
    }
    return StrikeAt({node_}, "stopped gracefully");
  }

  absl::Status End(Cluster& cluster) override { return cluster.Start(node_); }

 private:
  std::size_t node_ = 0;
};

}  // namespace

std::unique_ptr<Nemesis> MakeRestart() { return std::make_unique<Restart>(); }

}  // namespace cairn::jepsen
