#include "kv/watch/range_index.h"

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <pthread.h>

#include <algorithm>
#include <numeric>
#include <set>
#include <string>
#include <vector>

#include "raft/base/rng.h"

namespace cairn::kv {
namespace {

std::string RandomKey(Rng& rng) {
  std::string key;
  for (std::uint64_t i = rng.Between(1, 4); i > 0; --i) key.push_back(static_cast<char>('a' + rng.Below(4)));
  return key;
}

KeyRange RandomRange(Rng& rng) {
  while (true) {
    const std::string key = RandomKey(rng);
    std::string end = RandomKey(rng);
    if (rng.Chance(1, 3)) end.clear();
    if (rng.Chance(1, 10)) end = std::string("\0", 1);
    KeyRange range = KeyRange::FromRequest(key, end);
    if (!range.IsEmpty()) return range;
  }
}

TEST(RangeIndex, FindsExactlyTheRangesThatContainAKeyLikeALinearSearch) {
  Rng rng(7);
  for (int round = 0; round < 20; ++round) {
    RangeIndex index(1);
    std::set<RangeGroup*> all;
    for (int step = 0; step < 300; ++step) {
      if (!all.empty() && rng.Chance(1, 3)) {
        auto victim = all.begin();
        std::advance(victim, static_cast<std::ptrdiff_t>(rng.Below(all.size())));
        index.Erase(**victim);
        all.erase(victim);
      } else {
        all.insert(&index.FindOrCreate(RandomRange(rng), Revision{1}));
      }
      ASSERT_EQ(index.size(), all.size());

      const std::string key = RandomKey(rng);
      std::multiset<RangeGroup*> found;
      index.ForEachContaining(key, [&](RangeGroup& group) { found.insert(&group); });
      std::multiset<RangeGroup*> expected;
      for (RangeGroup* const group : all) {
        if (group->range.Contains(key)) expected.insert(group);
      }
      ASSERT_EQ(found, expected) << "round " << round << " step " << step << " key " << key;
    }
  }
}

TEST(RangeIndex, EqualRangesShareAGroup) {
  RangeIndex index(1);
  RangeGroup& single = index.FindOrCreate(KeyRange::FromRequest("a", ""), Revision{1});
  RangeGroup& range = index.FindOrCreate(KeyRange::FromRequest("a", "b"), Revision{1});
  RangeGroup& rest = index.FindOrCreate(KeyRange::FromRequest("a", std::string_view("\0", 1)), Revision{1});

  EXPECT_EQ(&index.FindOrCreate(KeyRange::FromRequest("a", ""), Revision{9}), &single);
  EXPECT_EQ(&index.FindOrCreate(KeyRange::FromRequest("a", "b"), Revision{9}), &range);
  EXPECT_EQ(&index.FindOrCreate(KeyRange::FromRequest("a", std::string_view("\0", 1)), Revision{9}), &rest);
  EXPECT_EQ(index.size(), 3U);
  EXPECT_EQ(single.floor, Revision{1});
}

// Ranges in such an order that the tree with this seed is a path: the higher a priority, the smaller the
// range.
std::vector<KeyRange> ChosenFor(std::uint64_t seed, std::size_t count) {
  Rng rng(seed);
  std::vector<std::uint64_t> priorities;
  for (std::size_t i = 0; i < count; ++i) priorities.push_back(rng.Next());
  std::vector<std::size_t> order(count);
  std::iota(order.begin(), order.end(), std::size_t{0});
  std::sort(order.begin(), order.end(),
            [&](std::size_t a, std::size_t b) { return priorities[a] > priorities[b]; });
  std::vector<KeyRange> ranges(count);
  for (std::size_t rank = 0; rank < count; ++rank) {
    ranges[order[rank]] = {.begin = fmt::format("{:08}", rank), .end = fmt::format("{:08}x", rank)};
  }
  return ranges;
}

void InsertAll(const std::vector<KeyRange>& ranges, RangeTree<const KeyRange>& tree) {
  for (const KeyRange& range : ranges) tree.Insert(range, &range);
}

TEST(RangeTree, RangesChosenForOneSeedAreShallowUnderAnother) {
  const std::vector<KeyRange> ranges = ChosenFor(1, 3000);
  RangeTree<const KeyRange> known(1);
  RangeTree<const KeyRange> secret(2);
  InsertAll(ranges, known);
  InsertAll(ranges, secret);

  EXPECT_EQ(known.depth(), 3000U);
  EXPECT_LE(secret.depth(), 60U);
}

void* UseAPath(void* found) {
  const std::vector<KeyRange> ranges = ChosenFor(1, 8000);
  RangeTree<const KeyRange> tree(1);
  InsertAll(ranges, tree);
  const auto count = [&](const KeyRange&) { ++*static_cast<int*>(found); };
  for (std::size_t i = 0; i < 100; ++i) tree.ForEachContaining(ranges[i].begin, count);
  for (std::size_t i = 0; i < 100; ++i) tree.Erase(ranges[i]);
  tree.ForEachContaining(ranges[200].begin, count);
  return nullptr;
}

TEST(RangeTree, ADeepTreeNeedsNoDeepStack) {
  pthread_attr_t small;
  ASSERT_EQ(pthread_attr_init(&small), 0);
  ASSERT_EQ(pthread_attr_setstacksize(&small, 256 << 10), 0);
  int found = 0;
  pthread_t thread{};
  ASSERT_EQ(pthread_create(&thread, &small, UseAPath, &found), 0);
  ASSERT_EQ(pthread_join(thread, nullptr), 0);
  pthread_attr_destroy(&small);

  EXPECT_EQ(found, 101);
}

}  // namespace
}  // namespace cairn::kv
