#include "jepsen/run/fault_deck.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <ranges>
#include <string_view>
#include <vector>

namespace cairn::jepsen {
namespace {

std::vector<const NemesisKind*> EveryKind() {
  std::vector<const NemesisKind*> kinds;
  for (const NemesisKind& kind : NemesisKinds()) kinds.push_back(&kind);
  return kinds;
}

TEST(FaultDeckTest, OpensWithAKillAPauseAndAPartitionOfTheLeader) {
  for (std::uint64_t seed = 0; seed < 50; ++seed) {
    Rng rng(seed);
    FaultDeck deck(EveryKind(), {.opens_at_leader = true}, rng);
    std::vector<std::string_view> names;
    while (deck.is_opening()) {
      const FaultDeck::Round round = deck.Draw();
      ASSERT_TRUE(round.at_leader);
      ASSERT_EQ(round.kinds.size(), 1U);
      names.push_back(round.kinds[0]->name);
    }
    EXPECT_THAT(names, testing::UnorderedElementsAre("kill", "pause", "partition-leader")) << seed;
  }
}

TEST(FaultDeckTest, RepeatsNoKindBeforeAllOthersAndOverlapsNoLayer) {
  for (std::uint64_t seed = 0; seed < 50; ++seed) {
    Rng rng(seed);
    FaultDeck deck(EveryKind(), {.opens_at_leader = seed % 2 == 0}, rng);
    std::map<const NemesisKind*, int> times;
    for (const NemesisKind* kind : EveryKind()) times[kind] = 0;
    for (int number = 0; number < 200; ++number) {
      const FaultDeck::Round round = deck.Draw();
      ASSERT_FALSE(round.kinds.empty());
      for (const NemesisKind* kind : round.kinds) {
        ++times[kind];
        EXPECT_EQ(std::ranges::count(round.kinds, kind->layer, &NemesisKind::layer), 1) << seed;
      }
      const auto [least, most] = std::ranges::minmax(times | std::views::values);
      ASSERT_LE(most - least, 1) << seed;
    }
  }
}

TEST(FaultDeckTest, WithoutKindsItsRoundsAreEmpty) {
  Rng rng(1);
  EXPECT_TRUE(FaultDeck({}, {.opens_at_leader = true}, rng).Draw().kinds.empty());
}

}  // namespace
}  // namespace cairn::jepsen
