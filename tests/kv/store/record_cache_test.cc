#include "kv/store/record_cache.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <atomic>
#include <string>
#include <thread>
#include <vector>

#include "kv/store/schema/schema.h"
#include "raft/base/rng.h"
#include "tests/kv/store/memory/memory_kv.h"
#include "tests/kv/store/shorthand.h"

namespace cairn::kv {
namespace {

constexpr std::size_t kSmall = 256 << 10;

// About 300 bytes that say whose they are.
std::string RowOf(RevisionId id) { return fmt::format("{:0>100}.{:0>200}", id.main, id.sub); }

TEST(RecordCache, FindsARowByItsWholeId) {
  RecordCache cache(kSmall);
  EXPECT_EQ(cache.Pin()->Find(Id(5)), "");
  cache.Insert(Id(5), "five");
  cache.Insert(Id(5, 1), "five and one");
  const auto contents = cache.Pin();
  EXPECT_EQ(contents->Find(Id(5)), "five");
  EXPECT_EQ(contents->Find(Id(5, 1)), "five and one");
  EXPECT_EQ(contents->Find(Id(5, 2)), "");
  EXPECT_EQ(contents->Find(Id(6)), "");
}

TEST(RecordCache, LeavesLargeRowsOut) {
  RecordCache cache(kSmall);
  cache.Insert(Id(1), std::string(RecordCache::kMaxRow, 'x'));
  cache.Insert(Id(2), std::string(RecordCache::kMaxRow + 1, 'x'));
  EXPECT_EQ(cache.Pin()->Find(Id(1)).size(), RecordCache::kMaxRow);
  EXPECT_EQ(cache.Pin()->Find(Id(2)), "");
}

TEST(RecordCache, EvictsTheOldestAndNeverReturnsAWrongRow) {
  RecordCache cache(kSmall);
  constexpr std::int64_t kRows = 100'000;  // Many times the cache's capacity.
  for (std::int64_t i = 1; i <= kRows; ++i) cache.Insert(Id(i, i % 3), RowOf(Id(i, i % 3)));
  const auto contents = cache.Pin();
  std::size_t found = 0;
  for (std::int64_t i = 1; i <= kRows; ++i) {
    const std::string_view row = contents->Find(Id(i, i % 3));
    if (row.empty()) continue;
    ++found;
    EXPECT_EQ(row, RowOf(Id(i, i % 3)));
  }
  EXPECT_GT(found, kSmall / 330 / 2);
  EXPECT_LE(found, kSmall / 300);
  EXPECT_EQ(contents->Find(Id(1, 1)), "");
  // The last ones are those that are here.
  for (std::int64_t i = kRows - 100; i <= kRows; ++i) EXPECT_NE(contents->Find(Id(i, i % 3)), "");
}

TEST(RecordCache, PinnedRowsSurviveEviction) {
  RecordCache cache(kSmall);
  cache.Insert(Id(1), RowOf(Id(1)));
  const auto contents = cache.Pin();
  const std::string_view row = contents->Find(Id(1));
  for (std::int64_t i = 2; i <= 10'000; ++i) cache.Insert(Id(i), RowOf(Id(i)));
  EXPECT_EQ(cache.Pin()->Find(Id(1)), "");
  EXPECT_EQ(row, RowOf(Id(1)));
  // The place is another row's by now, which these contents do not know.
  EXPECT_EQ(contents->Find(Id(10'000)), "");
}

TEST(RecordCache, IsReadWhileItIsWritten) {
  RecordCache cache(kSmall);
  constexpr std::int64_t kRows = 20'000;
  std::atomic<std::int64_t> written{0};
  std::atomic<bool> wrong{false};
  std::vector<std::jthread> readers;
  for (int reader = 0; reader < 2; ++reader) {
    readers.emplace_back([&] {
      for (std::int64_t last = 0; last < kRows;) {
        last = written.load();
        const auto contents = cache.Pin();
        for (std::int64_t i = std::max<std::int64_t>(last - 50, 1); i <= last; ++i) {
          const std::string_view row = contents->Find(Id(i));
          if (!row.empty() && row != RowOf(Id(i))) wrong = true;
        }
        if (last > 0) cache.Insert(Id(last), RowOf(Id(last)));  // As a reader that has missed it.
      }
    });
  }
  for (std::int64_t i = 1; i <= kRows; ++i) {
    cache.Insert(Id(i), RowOf(Id(i)));
    written = i;
  }
  readers.clear();
  EXPECT_FALSE(wrong);
}

class RecordReadaheadTest : public ::testing::Test {
 protected:
  void Fill(std::int64_t revisions, std::size_t row_bytes) {
    row_bytes_ = row_bytes;
    const auto batch = kv_.NewBatch();
    for (std::int64_t i = 1; i <= revisions; ++i)
      batch->Put(Family::kRevisions, schema::RevisionKey(Id(i)), Content(i));
    ASSERT_TRUE(kv_.Write(*batch).ok());
  }

  [[nodiscard]] std::string Content(std::int64_t revision) const {
    return fmt::format("{:.<{}}", revision, row_bytes_);
  }

  void Read(std::int64_t revision) {
    const RecordReadahead::Row row = readahead_.Find(kv_, Id(revision));
    if (row.bytes.empty()) return;
    ++found_;
    EXPECT_EQ(row.bytes, Content(revision));
  }

  MemoryKv kv_;
  RecordReadahead readahead_{1 << 20};
  Rng rng_{1};
  std::size_t row_bytes_ = 0;
  int found_ = 0;
};

TEST_F(RecordReadaheadTest, FindsMostRowsOfRenewalsWithJitter) {
  Fill(21'000, 200);
  for (std::int64_t i = 1; i <= 20'000; ++i) Read(i + static_cast<std::int64_t>(rng_.Below(1000)));
  EXPECT_GT(found_, 18'000);
  EXPECT_EQ(readahead_.Find(kv_, Id(20'000, 1)).bytes, "");
  EXPECT_EQ(readahead_.Find(kv_, Id(21'001)).bytes, "");
}

TEST_F(RecordReadaheadTest, ContinuesWhereAScanHasReachedItsLimit) {
  Fill(8000, 2100);
  for (std::int64_t i = 1; i <= 8000; ++i) Read(i);
  EXPECT_GT(found_, 6000);
}

// Each scan finds its own row, so this also bounds the scans.
TEST_F(RecordReadaheadTest, RarelyScansForRandomRows) {
  Fill(50'000, 500);
  for (int i = 0; i < 2000; ++i) Read(1 + static_cast<std::int64_t>(rng_.Below(50'000)));
  EXPECT_LT(found_, 100);
}

}  // namespace
}  // namespace cairn::kv
