// One member's clock jumps ahead, or runs fast or slow. Like a real monotonic clock, it never goes back.
#include <fmt/format.h>

#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/nemesis.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

using std::chrono::milliseconds;

constexpr int kNormalRate = 1000;  // Per mille of real time.

}  // namespace

absl::StatusOr<FaultRecord> InjectClockJump(TortureCluster& cluster, Rng& rng) {
  const std::size_t node = PickVictim(cluster, rng);
  const milliseconds jump(rng.Chance(1, 2) ? rng.Between(50, 2000) : rng.Between(2000, 3'600'000));
  cluster.clock_gain().Begin(kNormalRate, std::chrono::steady_clock::now());
  CAIRN_RETURN_IF_ERROR(cluster.node(node).clock().Jump(jump));
  return FaultAt({node}, fmt::format("jumped ahead by {} ms", jump.count()), [&cluster] {
    cluster.clock_gain().End(std::chrono::steady_clock::now());
    return absl::OkStatus();
  });
}

absl::StatusOr<FaultRecord> InjectClockDrift(TortureCluster& cluster, Rng& rng) {
  const std::size_t victim = PickVictim(cluster, rng);
  const auto rate = static_cast<int>(rng.Chance(1, 2) ? rng.Between(300, 950) : rng.Between(1050, 3000));
  cluster.clock_gain().Begin(rate, std::chrono::steady_clock::now());
  CAIRN_RETURN_IF_ERROR(cluster.node(victim).clock().SetRate(rate));
  return FaultAt({victim}, fmt::format("runs at {} per mille of real time", rate), [&cluster, victim] {
    absl::Status set = cluster.node(victim).clock().SetRate(kNormalRate);
    cluster.clock_gain().End(std::chrono::steady_clock::now());
    return set;
  });
}

}  // namespace cairn::jepsen
