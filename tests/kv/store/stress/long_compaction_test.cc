#include <absl/synchronization/notification.h>
#include <fmt/format.h>
#include <gtest/gtest.h>
#include <pthread.h>

#include <array>
#include <atomic>
#include <map>
#include <memory>
#include <string>

#include "kv/store/rocksdb/rocks_bulk_write.h"
#include "kv/store/rocksdb/rocks_kv.h"
#include "tests/kv/store/stress/faulty_disk.h"
#include "tests/kv/store/stress/seeds.h"

namespace cairn::kv::stress {
namespace {

// While one compaction does not end, RocksDB merges tables within level 0, which 7.8 orders by their sequence
// numbers.
class MergesInLevelZero : public testing::TestWithParam<std::uint64_t> {
 protected:
  static constexpr std::uint64_t kKeys = 50;

  ~MergesInLevelZero() override { Release(); }

  void HoldTheNextCompaction() {
    disk_.SetPolicy([this](Io io, const std::string& path) {
      std::array<char, 16> thread{};
      pthread_getname_np(pthread_self(), thread.data(), thread.size());
      if (io != Io::kCreate || !path.ends_with(".sst") ||
          !std::string_view(thread.data()).starts_with("rocksdb:low") || taken_.exchange(true))
        return 0;
      held_.Notify();
      EXPECT_TRUE(released_.WaitForNotificationWithTimeout(absl::Minutes(1))) << "writes are stalled";
      return 0;
    });
  }

  void Release() {
    if (!released_.HasBeenNotified()) released_.Notify();
  }

  static std::string Key(std::uint64_t number) { return fmt::format("{:04}", number); }

  // As the store does: versions are ingested, and records are deleted by range.
  void WriteRound(const std::string& value) {
    const auto rows = kv_->NewBulkWrite();
    const auto deletions = kv_->NewBatch();
    for (std::uint64_t key = 0; key < kKeys; ++key) {
      if (!rng_.Chance(1, 3)) continue;
      ASSERT_EQ(rows->Put(family_, Key(key), value), absl::OkStatus());
      expected_[key] = value;
    }
    ASSERT_EQ(rows->Finish(), absl::OkStatus());
    const std::uint64_t from = rng_.Below(kKeys);
    const std::uint64_t to = from + rng_.Between(1, 8);
    for (std::uint64_t key = from; key < to; ++key) {
      deletions->Delete(family_, Key(key));
      expected_.erase(key);
    }
    ASSERT_EQ(kv_->Write(*deletions), absl::OkStatus());
    if (ingests_ && kCanIngestAtLevelZero) return;
    ASSERT_EQ(kv_->FlushAll(), absl::OkStatus());
  }

  std::map<std::uint64_t, std::string> ReadAll() {
    std::map<std::uint64_t, std::string> rows;
    for (std::uint64_t key = 0; key < kKeys; ++key) {
      if (const auto value = kv_->Get(family_, Key(key)).value()) rows[key] = value->bytes();
    }
    return rows;
  }

  Rng rng_{GetParam()};
  const bool ingests_ = GetParam() % 2 == 0;
  const Family family_ = ingests_ ? Family::kVersions : Family::kRevisions;
  std::map<std::uint64_t, std::string> expected_;
  FaultyDisk disk_;
  std::atomic<bool> taken_ = false;
  absl::Notification held_;
  absl::Notification released_;
  std::unique_ptr<OrderedKv> kv_;
};

TEST_P(MergesInLevelZero, KeepTheNewestRows) {
  kv_ = OpenRocksKv(disk_.root(), {.ingest_bytes = ingests_ ? 1U : 1U << 20}).value();
  HoldTheNextCompaction();
  for (int round = 0; round < 50; ++round) {  // Without merges, writes would stall.
    WriteRound(std::to_string(round));
    ASSERT_EQ(ReadAll(), expected_) << round;
    // The held tables count towards a stall.
    if (round == 3) held_.WaitForNotification();
  }
  ASSERT_EQ(kv_->FlushAll(), absl::OkStatus());
  Release();
  kv_.reset();
  disk_.LosePower();
  kv_ = OpenRocksKv(disk_.root(), {}).value();
  EXPECT_EQ(ReadAll(), expected_);
  std::atomic<bool> cancelled = false;
  ASSERT_EQ(kv_->CompactAll(cancelled), absl::OkStatus());
  EXPECT_EQ(ReadAll(), expected_);
}

INSTANTIATE_TEST_SUITE_P(Seed, MergesInLevelZero, ::testing::Range<std::uint64_t>(0, 1));
INSTANTIATE_TEST_SUITE_P(MoreSeeds, MergesInLevelZero, SeedRange(1, 4), ::testing::PrintToStringParamName());

}  // namespace
}  // namespace cairn::kv::stress
