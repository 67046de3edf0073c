#include "kv/store/rocks_debt.h"

#include <gtest/gtest.h>

#include <atomic>
#include <memory>

#include "kv/store/rocks_kv.h"
#include "tests/eventually.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::test {
namespace {

// RocksDB tells who waits for a job that it has ended before it tells its listeners.
bool UpkeepComesToLag(const OrderedKv& kv, bool lags) {
  return Eventually([&] { return kv.upkeep_lags() == lags; });
}

TEST(CompactionDebt, IsToldHalfWayToAStallAndUntilItIsPaid) {
  constexpr int kFilesOfAStall = 20;
  const TempDirectory directory;
  const std::unique_ptr<OrderedKv> kv = OpenRocksKv(directory.path(), {.background_jobs = 0}).value();
  for (int file = 0; file < kFilesOfAStall / 2; ++file) {
    EXPECT_FALSE(kv->upkeep_lags()) << file;
    const std::unique_ptr<WriteBatch> batch = kv->NewBatch();
    batch->Put(Family::kLease, "key", "value");
    ASSERT_TRUE(kv->Write(*batch).ok());
    ASSERT_TRUE(kv->FlushAll().ok());
  }
  EXPECT_TRUE(UpkeepComesToLag(*kv, true));
  std::atomic<bool> cancelled = false;
  ASSERT_TRUE(kv->CompactAll(cancelled).ok());
  EXPECT_TRUE(UpkeepComesToLag(*kv, false));
}

}  // namespace
}  // namespace cairn::kv::test
