// Leadership is handed over, as before maintenance.
#include <fmt/format.h>

#include "jepsen/nemesis/faults.h"

namespace cairn::jepsen {
namespace {

class Transfer final : public Nemesis {
 public:
  absl::StatusOr<Strike> Begin(Cluster& cluster, Rng& rng) override {
    const auto leader = cluster.FindLeader(std::chrono::milliseconds(2000));
    if (!leader.ok()) return Strike{.node = std::nullopt, .detail = "there was no leader"};
    const std::size_t to = (*leader + rng.Between(1, cluster.size() - 1)) % cluster.size();
    const auto member = cluster.client().maintenance().Status(to);
    // It may be refused, and that is an answer: the other one may not have caught up.
    const bool moved =
        member.ok() && cluster.client().maintenance().MoveLeader(*leader, member->header().member_id()).ok();
    return Strike{.node = *leader,
                  .detail = fmt::format(
                      "n{} {} n{}", *leader + 1,
                      moved ? "transferred leadership to" : "could not transfer leadership to", to + 1)};
  }
  absl::Status End(Cluster& /*cluster*/) override { return absl::OkStatus(); }
};

}  // namespace

std::unique_ptr<Nemesis> MakeTransfer() { return std::make_unique<Transfer>(); }

}  // namespace cairn::jepsen
