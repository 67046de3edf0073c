// Slow, lossy, rate-limited and reset links.
#include <fmt/format.h>

#include "jepsen/cluster/cluster.h"
#include "jepsen/nemesis/burst.h"
#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/victims.h"

namespace cairn::jepsen {
namespace {

using std::chrono::milliseconds;

// Applies `rules` to all links, or to those of one member.
FaultRecord Degrade(TortureCluster& cluster, Rng& rng, const LinkRules& rules, std::string_view how) {
  const std::optional<std::size_t> only =
      rng.Chance(1, 2) ? std::optional(PickVictim(cluster, rng)) : std::nullopt;
  for (std::size_t from = 0; from < cluster.size(); ++from) {
    for (std::size_t to = 0; to < cluster.size(); ++to) {
      if (!only || from == *only || to == *only) cluster.network().SetLink(from, to, rules);
    }
  }
  return {.node = only,
          .detail = fmt::format("{}: {}", only ? fmt::format("n{}", *only + 1) : "all links", how)};
}

FaultRecord Slow(TortureCluster& cluster, Rng& rng) {
  const auto delay = static_cast<std::int64_t>(rng.Between(5, 150));
  return Degrade(cluster, rng, {.delay = milliseconds(delay), .jitter = milliseconds(delay)},
                 fmt::format("{} to {} ms each way", delay, 2 * delay));
}

FaultRecord Lossy(TortureCluster& cluster, Rng& rng) {
  const std::uint64_t lost = rng.Between(5, 100);
  return Degrade(cluster, rng, {.delay = milliseconds(1), .loss = static_cast<double>(lost) / 1000},
                 fmt::format("{} of 1000 packets lost", lost));
}

FaultRecord Narrow(TortureCluster& cluster, Rng& rng) {
  const auto kilobytes = static_cast<std::int64_t>(rng.Between(20, 500));
  return Degrade(cluster, rng, {.bytes_per_second = kilobytes * 1000, .queue = milliseconds(500)},
                 fmt::format("{} kB/s", kilobytes));
}

FaultRecord Thin(TortureCluster& cluster, Rng& rng) {
  const auto megabits = static_cast<std::int64_t>(rng.Between(5, 20));
  const milliseconds delay(rng.Between(10, 40));
  FaultRecord record =
      Degrade(cluster, rng, {.delay = delay, .loss = 0.001, .bytes_per_second = megabits * 125'000},
              fmt::format("{} Mbit/s, {} ms each way", megabits, delay.count()));
  record.detail += "; " + WriteBurst(cluster, 1 << 20, rng);
  return record;
}

// The delay keeps messages in flight, so that a request can arrive while its response is lost.
FaultRecord Resets(TortureCluster& cluster, Rng& rng) {
  const std::size_t node = PickVictim(cluster, rng);
  const std::uint64_t times = rng.Between(1, 5);
  for (std::uint64_t i = 0; i < times; ++i) {
    SetLinksOf(cluster, node, {.delay = milliseconds(rng.Between(5, 30))});
    Pause(milliseconds(rng.Between(200, 600)));
    SetLinksOf(cluster, node, {.reset = true});
    Pause(milliseconds(20));
  }
  if (rng.Chance(1, 2)) return FaultAt({node}, fmt::format("has {} resets, then no connections", times));
  SetLinksOf(cluster, node, {});
  return FaultAt({node}, fmt::format("has {} resets", times));
}

template <FaultRecord (*degrade)(TortureCluster&, Rng&)>
class BadLinks final : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    return degrade(cluster, rng);
  }
  absl::Status End(TortureCluster& cluster) override {
    cluster.network().Heal();
    return absl::OkStatus();
  }
};

}  // namespace

std::unique_ptr<Nemesis> MakeSlowLinks() { return std::make_unique<BadLinks<Slow>>(); }
std::unique_ptr<Nemesis> MakeLossyLinks() { return std::make_unique<BadLinks<Lossy>>(); }
std::unique_ptr<Nemesis> MakeNarrowLinks() { return std::make_unique<BadLinks<Narrow>>(); }
std::unique_ptr<Nemesis> MakeThinLinks() { return std::make_unique<BadLinks<Thin>>(); }
std::unique_ptr<Nemesis> MakeResetLinks() { return std::make_unique<BadLinks<Resets>>(); }

}  // namespace cairn::jepsen
