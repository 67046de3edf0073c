#include "jepsen/cluster/link.h"

#include <algorithm>

namespace cairn::jepsen {
namespace {

constexpr std::size_t kPacket = 1448;                      // Typical TCP segment payload.
constexpr std::chrono::milliseconds kRetransmission{200};  // Linux's minimum retransmission timeout.

}  // namespace

Link::Time Link::ArrivalOf(std::size_t bytes, Time now, Rng& rng) {
  Time leaves = now;
  if (rules_.bytes_per_second > 0) {
    free_at_ = std::max(free_at_, now) + std::chrono::nanoseconds(static_cast<std::int64_t>(bytes) *
                                                                  1'000'000'000 / rules_.bytes_per_second);
    leaves = free_at_;
  }
  for (std::size_t sent = 0; rules_.lost_per_thousand > 0 && sent < bytes; sent += kPacket) {
    if (rng.Chance(rules_.lost_per_thousand, 1000)) leaves += kRetransmission;
  }
  const auto jitter = static_cast<std::uint64_t>(rules_.jitter.count());
  return leaves + rules_.delay + std::chrono::milliseconds(rng.Between(0, jitter));
}

}  // namespace cairn::jepsen
