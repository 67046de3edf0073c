// Transfers leadership to a random member.
#include "jepsen/nemesis/transfer.h"

#include <fmt/format.h>

#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/nemesis.h"

namespace cairn::jepsen {

bool TransferLeadership(TortureCluster& cluster, std::size_t from, std::size_t to,
                        std::chrono::milliseconds timeout) {
  const auto member = cluster.StatusOf(to);
  return member.ok() && cluster.client()
                            .maintenance()
                            .MoveLeader(from, member->header().member_id(), {.timeout = timeout})
                            .ok();
}

std::optional<std::size_t> LeaderOtherThan(TortureCluster& cluster, std::optional<std::size_t> skipped) {
  for (std::size_t node = 0; node < cluster.size(); ++node) {
    if (node == skipped) continue;
    if (const auto status = cluster.StatusOf(node); status.ok() && IsLeader(*status)) return node;
  }
  return std::nullopt;
}

absl::StatusOr<FaultRecord> InjectTransfer(TortureCluster& cluster, Rng& rng) {
  const auto leader = cluster.FindLeader(std::chrono::milliseconds(2000));
  if (!leader.ok()) return FaultRecord{.node = std::nullopt, .detail = "there was no leader"};
  const std::size_t to = PickOther(cluster, *leader, rng);
  const bool moved = TransferLeadership(cluster, *leader, to, std::chrono::seconds(5));
  return FaultRecord{.node = *leader,
                     .detail = fmt::format(
                         "n{} {} n{}", *leader + 1,
                         moved ? "transferred leadership to" : "could not transfer leadership to", to + 1)};
}

}  // namespace cairn::jepsen
