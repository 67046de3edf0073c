// One member's clock jumps ahead, or runs fast or slow. Like a real monotonic clock, it never goes back.
#include <fmt/format.h>

#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/nemesis.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

using std::chrono::milliseconds;

constexpr int kNormalRate = 1000;  // Per mille of real time.

class ClockJump final : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    const std::size_t node = PickVictim(cluster, rng);
    const milliseconds jump(rng.Chance(1, 2) ? rng.Between(50, 2000) : rng.Between(2000, 3'600'000));
    cluster.clock_gain().Begin(kNormalRate, std::chrono::steady_clock::now());
    CAIRN_RETURN_IF_ERROR(cluster.node(node).clock().Jump(jump));
    return FaultAt({node}, fmt::format("jumped ahead by {} ms", jump.count()));
  }
  absl::Status End(TortureCluster& cluster) override {
    cluster.clock_gain().End(std::chrono::steady_clock::now());
    return absl::OkStatus();
  }
};

class ClockDrift final : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    node_ = PickVictim(cluster, rng);
    const auto rate = static_cast<int>(rng.Chance(1, 2) ? rng.Between(300, 950) : rng.Between(1050, 3000));
    cluster.clock_gain().Begin(rate, std::chrono::steady_clock::now());
    CAIRN_RETURN_IF_ERROR(cluster.node(node_).clock().SetRate(rate));
    return FaultAt({node_}, fmt::format("runs at {} per mille of real time", rate));
  }
  absl::Status End(TortureCluster& cluster) override {
    const absl::Status set = cluster.node(node_).clock().SetRate(kNormalRate);
    cluster.clock_gain().End(std::chrono::steady_clock::now());
    return set;
  }

 private:
  std::size_t node_ = 0;
};

}  // namespace

std::unique_ptr<Nemesis> MakeClockJump() { return std::make_unique<ClockJump>(); }
std::unique_ptr<Nemesis> MakeClockDrift() { return std::make_unique<ClockDrift>(); }

}  // namespace cairn::jepsen
