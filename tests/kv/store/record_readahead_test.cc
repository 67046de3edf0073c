#include "kv/store/record_readahead.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "kv/store/schema/schema.h"
#include "raft/base/rng.h"
#include "tests/kv/store/memory/memory_kv.h"
#include "tests/kv/store/shorthand.h"

namespace cairn::kv {
namespace {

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
