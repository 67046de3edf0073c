#include "kv/store/rocksdb/table_pacer.h"

#include <gtest/gtest.h>

#include <chrono>
#include <ctime>
#include <memory>
#include <string>
#include <vector>

namespace cairn::kv::test {
namespace {

class TablePacing : public testing::Test {
 protected:
  static constexpr int kFlush = 0;
  static constexpr int kBulkWrite = -1;
  static constexpr int kMerge = 3;

  // Builds a table at `level` for 10 ms of CPU time, and returns its pauses. `written` arrives before each
  // row.
  std::vector<std::chrono::nanoseconds> Build(int level, double written) {
    rocksdb::TablePropertiesCollectorFactory::Context context{};
    context.level_at_creation = level;
    const std::unique_ptr<rocksdb::TablePropertiesCollector> table(
        pacer_.CreateTablePropertiesCollector(context));
    const std::string value(1000, 'v');
    for (const std::clock_t end = std::clock() + CLOCKS_PER_SEC / 100; std::clock() < end;) {
      pacer_.OnWritten(written);
      EXPECT_TRUE(table->AddUserKey("key", value, rocksdb::kEntryPut, 0, 0).ok());
    }
    return std::exchange(pauses_, {});
  }

  std::vector<std::chrono::nanoseconds> pauses_;
  TablePacer pacer_{std::make_shared<CompactionBacklog>(),
                    [this](std::chrono::nanoseconds pause) { pauses_.push_back(pause); }};
};

TEST_F(TablePacing, ATablePausesOnlyBesideWrites) {
  EXPECT_TRUE(Build(kFlush, 0).empty());
  const auto pauses = Build(kFlush, 1e-9);
  EXPECT_FALSE(pauses.empty());
  for (const std::chrono::nanoseconds pause : pauses) {
    EXPECT_GT(pause, std::chrono::milliseconds(1));
    EXPECT_LE(pause, std::chrono::milliseconds(3));
  }
}

TEST_F(TablePacing, AFlushThatStartsLateDoesNotPause) {
  pacer_.OnMemTableSealed({});
  pacer_.OnWritten(0.5);
  EXPECT_TRUE(Build(kFlush, 1e-9).empty());
  EXPECT_FALSE(Build(kMerge, 1e-9).empty());
  pacer_.OnMemTableSealed({});
  EXPECT_FALSE(Build(kFlush, 1e-9).empty());
}

TEST_F(TablePacing, ASecondRequestEndsThePausesOfBothFlushes) {
  pacer_.OnMemTableSealed({});
  pacer_.OnFlushBegin(nullptr, {});
  EXPECT_FALSE(Build(kFlush, 1e-9).empty());
  pacer_.OnMemTableSealed({});
  EXPECT_TRUE(Build(kFlush, 1e-9).empty());
  pacer_.OnFlushCompleted(nullptr, {});
  EXPECT_TRUE(Build(kFlush, 1e-9).empty());
  pacer_.OnMemTableSealed({});
  EXPECT_FALSE(Build(kFlush, 1e-9).empty());
}

TEST_F(TablePacing, TheTablesOfABulkWriteFallBehindTogether) {
  pacer_.OnWritten(5);
  pacer_.OnBulkWriteBegun();
  EXPECT_FALSE(Build(kBulkWrite, 1e-9).empty());
  pacer_.OnWritten(0.5);
  EXPECT_TRUE(Build(kBulkWrite, 1e-9).empty());
}

TEST(TablePacer, PausesEndBeforeWritesAreThrottled) {
  EXPECT_DOUBLE_EQ(TablePacer::PauseFactor(0, 0.2), 3);
  EXPECT_DOUBLE_EQ(TablePacer::PauseFactor(0.25, 0), 1.5);
  EXPECT_NEAR(TablePacer::PauseFactor(0, 0.3), 1.5, 1e-9);
  EXPECT_DOUBLE_EQ(TablePacer::PauseFactor(0.5, 0), 0);
  EXPECT_DOUBLE_EQ(TablePacer::PauseFactor(0, 0.4), 0);
}

}  // namespace
}  // namespace cairn::kv::test
