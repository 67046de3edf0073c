#include "kv/store/index/key_table.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <map>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "tests/kv/store/shorthand.h"

namespace cairn::kv {
namespace {

TEST(KeyTable, IsAnOrderedMapOfKeyAndDescendingRevision) {
  KeyTable table(/*expected_bytes=*/0);
  std::map<std::pair<std::string, RevisionId>, VersionInfo> model;
  Rng rng(5);
  for (std::int64_t i = 1; i < 3000; ++i) {
    const std::string key = "k" + std::to_string(rng.Below(200));
    const VersionInfo info{.id = Id(i), .create = Revision{1}, .version = i};
    table.Insert(key, info);
    model.emplace(std::pair(key, info.id), info);
  }
  for (int i = 0; i < 2000; ++i) {
    const std::string key = "k" + std::to_string(rng.Below(210));
    const RevisionId at = Id(static_cast<std::int64_t>(rng.Below(3100)));
    std::optional<VersionInfo> expected;
    auto it = model.upper_bound({key, at});
    if (it != model.begin() && (--it)->first.first == key) expected = it->second;
    ASSERT_EQ(table.Newest(key, at), expected) << key << " at " << at.main;
  }
  KeyTable::Iterator it(table);
  std::string key;
  RevisionId id;
  std::size_t seen = 0;
  for (it.SeekToFirst(); it.Valid(); it.Next(), ++seen) {
    EXPECT_TRUE(seen == 0 || key < it.key() || (key == it.key() && id > it.info().id));
    key = it.key();
    id = it.info().id;
  }
  EXPECT_EQ(seen, model.size());
}

TEST(KeyTable, FilterAbsentLeavesTheMissingKeys) {
  KeyTable table(/*expected_bytes=*/0);
  table.PrefetchInsertPositions(std::vector<std::string_view>{"into an empty table"});
  std::vector<std::string> all;
  std::vector<std::string> missing;
  for (std::int64_t i = 1; i <= 20'000; ++i) {  // Several in a bucket.
    all.push_back(std::to_string(i));
    if (i % 2 == 0) table.Insert(all.back(), {.id = Id(i)});
    if (i % 2 != 0) missing.push_back(all.back());
  }
  std::vector<std::string_view> keys(all.begin(), all.end());

  table.FilterAbsent(keys);
  table.PrefetchInsertPositions(keys);

  EXPECT_TRUE(std::ranges::equal(std::multiset(keys.begin(), keys.end()),
                                 std::multiset(missing.begin(), missing.end())));
}

// Tests and the simulator have tables frozen by limits of a few bytes.
TEST(KeyTable, CountsItsBytesFromTheFirstKeyOn) {
  KeyTable table(/*expected_bytes=*/0);
  EXPECT_EQ(table.bytes(), 0U);
  table.Insert(std::string(1000, 'k'), {.id = Id(1)});
  EXPECT_GT(table.bytes(), 1000U);
  EXPECT_LT(table.bytes(), 2000U);
}

// Every other revision changes the key, so that half of the look-ups fall between two versions.
TEST(KeyTable, FindsEachOfManyVersionsOfOneKey) {
  KeyTable table(/*expected_bytes=*/0);
  constexpr std::int64_t kVersions = 1000;
  table.Insert("before", {.id = Id(1)});
  for (std::int64_t n = 1; n <= kVersions; ++n) table.Insert("hot", {.id = Id(2 * n), .version = n});
  table.Insert("later", {.id = Id(3)});
  EXPECT_EQ(table.Newest("hot", Id(1)), std::nullopt);
  for (std::int64_t at = 2; at <= 2 * kVersions + 1; ++at) {
    ASSERT_EQ(table.Newest("hot", Id(at))->version, at / 2);
    KeyTable::Iterator it(table);
    it.Seek("hot", Id(at));
    ASSERT_EQ(it.info().version, at / 2);
  }
}

TEST(KeyTable, IteratesFromVersionToVersionAndFromKeyToKey) {
  KeyTable table(/*expected_bytes=*/0);
  for (std::int64_t n = 1; n <= 9; ++n) table.Insert(n % 2 == 0 ? "a" : "b", {.id = Id(n)});
  table.Insert("c", {.id = Id(10)});
  KeyTable::Iterator it(table);
  const auto at = [&it] { return std::pair(std::string(it.key()), it.info().id.main.value()); };

  it.SeekToFirst();
  EXPECT_EQ(at(), std::pair(std::string("a"), std::int64_t{8}));
  it.SkipNewerThan(Id(5));
  EXPECT_EQ(at(), std::pair(std::string("a"), std::int64_t{4}));
  it.Next();
  EXPECT_EQ(at(), std::pair(std::string("a"), std::int64_t{2}));
  it.Next();
  EXPECT_EQ(at(), std::pair(std::string("b"), std::int64_t{9}));
  it.SkipNewerThan(Id(0));
  EXPECT_EQ(at(), std::pair(std::string("c"), std::int64_t{10}));
  it.NextKey();
  EXPECT_FALSE(it.Valid());

  it.Seek("a", Id(1));
  EXPECT_EQ(at(), std::pair(std::string("b"), std::int64_t{9}));
  it.Seek("aa", Id(1));
  EXPECT_EQ(at(), std::pair(std::string("b"), std::int64_t{9}));
  it.Seek("d", Id(99));
  EXPECT_FALSE(it.Valid());
}

TEST(KeyTableDeathTest, RejectsAVersionThatIsOlderThanOneItHas) {
  KeyTable table(/*expected_bytes=*/0);
  table.Insert("a", {.id = Id(5, 1)});
  EXPECT_DEATH(table.Insert("a", {.id = Id(5, 1)}), "inserted after 5.1");
}

TEST(KeyTable, ReadersNeedNoLockBesideTheWriter) {
  KeyTable table(/*expected_bytes=*/0);
  std::atomic<std::int64_t> published = 0;
  constexpr std::int64_t kKeys = 20'000;
  std::vector<std::thread> readers;
  for (int i = 0; i < 2; ++i) {
    readers.emplace_back([&table, &published, i] {
      Rng rng(static_cast<std::uint64_t>(i));
      for (std::int64_t upto = 0; upto < kKeys; upto = published.load(std::memory_order_acquire)) {
        if (upto == 0) continue;
        const auto n = static_cast<std::int64_t>(rng.Below(static_cast<std::uint64_t>(upto)));
        ASSERT_EQ(table.Newest(std::to_string(n), Id(kKeys))->version, n);
      }
    });
  }
  for (std::int64_t n = 0; n < kKeys; ++n) {
    table.Insert(std::to_string(n), {.id = Id(n + 1), .create = Revision{1}, .version = n});
    published.store(n + 1, std::memory_order_release);
  }
  for (std::thread& reader : readers) reader.join();
}

}  // namespace
}  // namespace cairn::kv
