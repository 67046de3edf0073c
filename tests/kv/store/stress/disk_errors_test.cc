// What the RocksDB port does after particular errors.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <atomic>
#include <bit>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <thread>

#include "kv/store/crc32c.h"
#include "kv/store/rocksdb/rocks_directory.h"
#include "kv/store/rocksdb/rocks_kv.h"
#include "kv/store/table_files.h"
#include "raft/base/files.h"
#include "raft/base/status.h"
#include "tests/eventually.h"
#include "tests/kv/store/stress/faulty_disk.h"

namespace cairn::kv::stress {
namespace {

class DiskErrors : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_EQ(Reopen(), absl::OkStatus());
    // RocksDB has one thread for flushes.
    disk_.SetPolicy([this](Io /*io*/, const std::string& path) {
      if (path.ends_with(".sst")) flusher_ = std::this_thread::get_id();
      return 0;
    });
    ASSERT_EQ(PutAndFlush("first"), absl::OkStatus());
    disk_.SetPolicy({});
  }

  absl::Status Reopen() {
    kv_.reset();
    CAIRN_ASSIGN_OR_RETURN(
        kv_, OpenRocksKv(disk_.root(), {.on_damage = [this](const absl::Status&) { damaged_ = true; }}));
    return absl::OkStatus();
  }

  absl::Status PutAndFlush(const std::string& value) {
    const std::unique_ptr<WriteBatch> batch = kv_->NewBatch();
    batch->Put(Family::kMeta, "key", value);
    batch->Put(Family::kMeta, "other", value);  // Tables overlap, so the fourth one starts a compaction.
    CAIRN_RETURN_IF_ERROR(kv_->Write(*batch));
    return kv_->FlushAll();
  }

  absl::Status FlushUntilError() {
    for (int i = 0; i < 100; ++i) CAIRN_RETURN_IF_ERROR(PutAndFlush("later"));
    return absl::OkStatus();
  }

  absl::StatusOr<std::string> Get() {
    CAIRN_ASSIGN_OR_RETURN(const auto value, kv_->Get(Family::kMeta, "key"));
    return std::string(value != nullptr ? value->bytes() : "");
  }

  void FailCompactions() {
    disk_.SetPolicy([this](Io io, const std::string& path) {
      if (io != Io::kWrite || !path.ends_with(".sst") || std::this_thread::get_id() == flusher_) return 0;
      ++failures_;
      return ENOSPC;
    });
  }

  // One operation fails, after `skipped` that `matches` accepts.
  template <typename Matches>
  void FailOnce(int error, int skipped, Matches matches) {
    failures_ = 0;
    countdown_ = skipped;
    disk_.SetPolicy([this, error, matches](Io io, const std::string& /*path*/) {
      if (!matches(io) || countdown_-- != 0) return 0;
      ++failures_;
      return error;
    });
  }

  void ExpectEachFailureStopsWrites(Io failing, int error, absl::StatusCode code) {
    for (int skipped = 0;; ++skipped) {
      std::atomic<bool> cancelled = false;
      ASSERT_EQ(PutAndFlush("flushed"), absl::OkStatus());
      ASSERT_EQ(kv_->CompactAll(cancelled), absl::OkStatus());
      FailOnce(error, skipped, [failing](Io io) { return io == failing; });
      const absl::Status status = PutAndFlush("in doubt");
      if (failures_ == 0 && skipped > 0) return;
      ASSERT_EQ(status.code(), code) << status;
      EXPECT_EQ(FlushUntilError().code(), code);
      EXPECT_EQ(kv_->FlushAll().code(), code);
      EXPECT_EQ(Get().value(), "in doubt");
      kv_.reset();
      disk_.LosePower();
      ASSERT_EQ(Reopen(), absl::OkStatus());
      EXPECT_TRUE(Get().value() == "flushed" || Get().value() == "in doubt");
    }
  }

  // Closes the store.
  std::string Manifest() {
    kv_.reset();
    std::string name;
    std::ifstream(disk_.root() + "/CURRENT") >> name;
    return disk_.root() + "/" + name;
  }

  FaultyDisk disk_;
  std::atomic<std::thread::id> flusher_;
  std::atomic<int> countdown_ = 0;
  std::atomic<int> failures_ = 0;
  std::atomic<bool> damaged_ = false;
  std::unique_ptr<OrderedKv> kv_;
};

TEST_F(DiskErrors, AFlushDoesNotReturnWithTheSuccessOfAnEarlierOne) {
  const std::unique_ptr<WriteBatch> batch = kv_->NewBatch();
  batch->Put(Family::kLease, "only in the earlier flush", "");
  ASSERT_EQ(kv_->Write(*batch), absl::OkStatus());
  const auto tables = std::make_shared<std::atomic<int>>(0);
  disk_.SetPolicy([tables](Io io, const std::string& path) {
    if (io != Io::kCreate || !path.ends_with(".sst")) return 0;
    const bool earlier = ++*tables <= 2;
    std::this_thread::sleep_for(std::chrono::milliseconds(100));  // Lets the two flushes overlap.
    return earlier ? 0 : EIO;
  });
  const std::jthread earlier([this] { PutAndFlush("earlier").IgnoreError(); });
  ASSERT_TRUE(Eventually([&] { return *tables > 0; }));
  EXPECT_NE(PutAndFlush("later"), absl::OkStatus());
}

TEST_F(DiskErrors, AFailedFsyncStopsWritesUntilReopening) {
  ExpectEachFailureStopsWrites(Io::kSync, EIO, absl::StatusCode::kInternal);
}

TEST_F(DiskErrors, APowerLossWhileTheManifestIsWrittenIsNoDamage) {
  for (int round = 0; round < 20; ++round) {
    ASSERT_EQ(PutAndFlush("flushed"), absl::OkStatus());
    {
      // The MANIFEST names each table's first and last key, so this record has several sectors.
      const std::unique_ptr<WriteBatch> batch = kv_->NewBatch();
      batch->Put(Family::kLease, std::string(1000, 'k'), "");
      ASSERT_EQ(kv_->Write(*batch), absl::OkStatus());
    }
    disk_.SetPolicy([](Io io, const std::string& path) {
      return io == Io::kSync && path.contains("/MANIFEST") ? EIO : 0;
    });
    ASSERT_FALSE(PutAndFlush("in doubt").ok());
    kv_.reset();
    disk_.SetPolicy({});
    disk_.LosePower();
    ASSERT_EQ(Reopen(), absl::OkStatus());
    EXPECT_TRUE(Get().value() == "flushed" || Get().value() == "in doubt");
  }
}

TEST_F(DiskErrors, AFlushWithoutSpaceStopsWritesUntilReopening) {
  ExpectEachFailureStopsWrites(Io::kWrite, ENOSPC, absl::StatusCode::kResourceExhausted);
}

// Left to RocksDB 7.8, the flushes fail, and its recovery and then closing hang once there is space.
TEST_F(DiskErrors, TheStoreOpensAfterARewriteCouldNotSyncTheManifest) {
  for (const int error : {EIO, ENOSPC}) {
    {
      const std::unique_ptr<WriteBatch> batch = kv_->NewBatch();
      for (const char* key : {"dead", "live"}) batch->Put(Family::kVersions, key, "v");
      ASSERT_EQ(kv_->Write(*batch), absl::OkStatus());
      std::atomic<bool> cancelled = false;
      ASSERT_EQ(kv_->CompactAll(cancelled), absl::OkStatus());
      const TableFile table = kv_->files().List(Family::kVersions).value().at(0);
      disk_.SetPolicy([error](Io io, const std::string& path) {
        return io == Io::kSync && path.find("/MANIFEST") != std::string::npos ? error : 0;
      });
      EXPECT_EQ(kv_->files().Rewrite(Family::kVersions, {table.name}, table.level).status().code(),
                absl::StatusCode::kInternal);
    }
    kv_.reset();
    disk_.SetPolicy({});
    ASSERT_EQ(Reopen(), absl::OkStatus());
    EXPECT_NE(kv_->Get(Family::kVersions, "live").value(), nullptr);
  }
}

TEST_F(DiskErrors, ACompactionWithoutSpaceIsRetriedWhileFlushesGoOn) {
  FailCompactions();
  for (int i = 0; i < 3; ++i) EXPECT_EQ(PutAndFlush("later"), absl::OkStatus());
  EXPECT_TRUE(Eventually([this] { return failures_ >= 3; }));
  EXPECT_EQ(PutAndFlush("last"), absl::OkStatus());
  disk_.SetPolicy({});
  EXPECT_TRUE(Eventually([this] { return kv_->Tables().size() <= 2; }));
  EXPECT_EQ(Get().value(), "last");
}

TEST_F(DiskErrors, CompactionsThatNeverFitNeitherStopNorStallFlushes) {
  FailCompactions();
  EXPECT_EQ(FlushUntilError(), absl::OkStatus());
  EXPECT_FALSE(damaged_);
  // A compaction that began before the last flushes must not succeed: they would be too few to start another.
  const int earlier = failures_;
  EXPECT_TRUE(Eventually([&] { return failures_ > earlier; }));
  disk_.SetPolicy({});
  EXPECT_TRUE(Eventually([this] { return kv_->Tables().size() <= 2; }));
}

TEST_F(DiskErrors, ADefragmentationWithoutSpaceFailsAlone) {
  std::atomic<bool> cancelled = false;
  ASSERT_EQ(PutAndFlush("second"), absl::OkStatus());
  ASSERT_EQ(kv_->CompactAll(cancelled), absl::OkStatus());
  ASSERT_EQ(PutAndFlush("third"), absl::OkStatus());
  FailCompactions();
  EXPECT_EQ(kv_->CompactAll(cancelled).code(), absl::StatusCode::kResourceExhausted);
  disk_.SetPolicy({});
  EXPECT_EQ(PutAndFlush("last"), absl::OkStatus());
}

// Left to RocksDB 7.8, a file whose first block cannot be read a second time is ingested without its keys.
TEST_F(DiskErrors, AnIngestionWithAFailedReadIsWholeOrFails) {
  constexpr int kRows = 1000;  // Several blocks, and above StoreOptions::ingest_bytes.
  const auto key_of = [](int round, int row) { return fmt::format("{:04}{:0100}", round, row); };
  const std::thread::id ingester = std::this_thread::get_id();
  for (int skipped = 0; skipped == 0 || failures_ > 0; ++skipped) {
    SCOPED_TRACE(skipped);
    absl::Status ingested;
    {
      const std::unique_ptr<BulkWrite> bulk = kv_->NewBulkWrite();
      for (int row = 0; row < kRows; ++row) {
        for (const Family family : {Family::kIndex, Family::kVersions})
          ASSERT_EQ(bulk->Put(family, key_of(skipped, row), "value"), absl::OkStatus());
      }
      FailOnce(EIO, skipped,
               [ingester](Io io) { return io == Io::kRead && std::this_thread::get_id() == ingester; });
      ingested = bulk->Finish();
      disk_.SetPolicy({});
    }
    EXPECT_FALSE(absl::IsDataLoss(ingested)) << ingested;
    ASSERT_EQ(Reopen(), absl::OkStatus());
    int found = 0;
    for (int row = 0; row < kRows; ++row) {
      for (const Family family : {Family::kIndex, Family::kVersions})
        found += kv_->Get(family, key_of(skipped, row)).value() != nullptr ? 1 : 0;
    }
    ASSERT_TRUE(found == 2 * kRows || (found == 0 && !ingested.ok())) << found << " rows, " << ingested;
  }
}

TEST_F(DiskErrors, DamageThatACompactionFindsIsReported) {
  std::fstream(kv_->Tables().front()).seekp(3).put('!');
  // Flushes do not wait for that compaction, because a second one merges their tables within level 0.
  absl::Status status;
  EXPECT_TRUE(Eventually([&] {
    status = PutAndFlush("later");
    return !status.ok();
  }));
  EXPECT_EQ(status.code(), absl::StatusCode::kDataLoss);
  EXPECT_TRUE(damaged_);
}

TEST_F(DiskErrors, NoFailedOperationDuringOpeningIsDataLoss) {
  for (const int error : {EACCES, ENOSPC}) {
    int skipped = 0;
    do {
      kv_.reset();
      FailOnce(error, skipped++, [error](Io io) {
        return error == ENOSPC ? io == Io::kCreate || io == Io::kWrite : io == Io::kOpen || io == Io::kStat;
      });
      const absl::Status status = Reopen();
      EXPECT_FALSE(absl::IsDataLoss(status)) << status;
      disk_.SetPolicy({});
      ASSERT_EQ(Reopen(), absl::OkStatus()) << "after " << status;
      ASSERT_EQ(Get().value(), "first");
      // Each opening leaves an empty log, which the next one would read.
      for (const auto& entry : std::filesystem::directory_iterator(disk_.root())) {
        if (entry.path().extension() == ".log") std::filesystem::remove(entry.path());
      }
    } while (failures_ > 0);
  }
  EXPECT_FALSE(damaged_);
}

TEST_F(DiskErrors, APowerLossDuringCreationIsNoDataLoss) {
  for (int skipped = 0; countdown_ <= 0; ++skipped) {
    kv_.reset();
    disk_.LosePower();
    std::filesystem::remove_all(disk_.root());
    countdown_ = skipped;
    disk_.SetPolicy([this](Io io, const std::string& /*path*/) {
      return io >= Io::kCreate && countdown_-- <= 0 ? EIO : 0;
    });
    const bool flushed = Reopen().ok() && PutAndFlush("first").ok();
    kv_.reset();
    disk_.SetPolicy({});
    disk_.LosePower();
    ASSERT_EQ(Reopen(), absl::OkStatus()) << skipped;
    EXPECT_TRUE(!flushed || Get().value() == "first");
  }
}

TEST_F(DiskErrors, AHeldLockIsNoDataLoss) {
  EXPECT_EQ(OpenRocksKv(disk_.root(), {}).status().code(), absl::StatusCode::kInternal);
}

TEST_F(DiskErrors, AManifestOfANewerRocksDbIsNoDataLoss) {
  const std::string type_and_tag = "\x01\x7f";
  const std::uint32_t checksum = std::rotr(ExtendCrc32c(0, type_and_tag), 15) + 0xa282ead8;
  std::string record;
  for (int shift = 0; shift < 32; shift += 8) record += static_cast<char>(checksum >> shift);
  std::ofstream(Manifest(), std::ios::app) << record << '\1' << '\0' << type_and_tag;
  EXPECT_EQ(Reopen().code(), absl::StatusCode::kFailedPrecondition);
}

TEST_F(DiskErrors, AStoreWithOnlyItsTablesIsNotCreatedAnew) {
  const std::string table = kv_->Tables().front();
  kv_.reset();
  for (const auto& entry : std::filesystem::directory_iterator(disk_.root())) {
    if (entry.path() != table) std::filesystem::remove(entry.path());
  }
  EXPECT_EQ(Reopen().code(), absl::StatusCode::kDataLoss);
  EXPECT_TRUE(std::filesystem::exists(table));
}

TEST_F(DiskErrors, ZerosMayEndTheManifestButNotInterruptIt) {
  std::ofstream(Manifest(), std::ios::app) << std::string(2 * kManifestBlockBytes, '\0');
  ASSERT_EQ(Reopen(), absl::OkStatus());
  ASSERT_EQ(PutAndFlush("second"), absl::OkStatus());
  const std::string path = Manifest();
  std::string bytes = files::ReadAll(path).value();
  const std::size_t second = NextManifestRecord(bytes, 0);
  std::ofstream(path) << bytes.insert(second, kManifestBlockBytes - second, '\0');
  EXPECT_EQ(Reopen().code(), absl::StatusCode::kDataLoss);
}

TEST_F(DiskErrors, AFlippedBitInATableFooterIsHarmlessOrDataLoss) {
  const std::string path = kv_->Tables().front();
  const std::string whole = files::ReadAll(path).value();
  for (std::size_t bit = 8 * (whole.size() - 53); bit < 8 * whole.size(); ++bit) {
    if (whole[bit / 8] == '\0' && bit % 8 != 0) continue;  // Mostly padding.
    kv_.reset();
    std::string bytes = whole;
    bytes[bit / 8] = static_cast<char>(bytes[bit / 8] ^ (1 << bit % 8));
    std::fstream(path) << bytes;
    const absl::Status checked = CheckTableFile(path);
    EXPECT_TRUE(checked.ok() || absl::IsDataLoss(checked)) << bit << ": " << checked;
    auto opened = OpenRocksKvReadOnly(disk_.root(), {});
    if (opened.ok()) kv_ = std::move(*opened);
    const absl::StatusOr<std::string> value = opened.ok() ? Get() : opened.status();
    EXPECT_TRUE(value.ok() ? *value == "first" : absl::IsDataLoss(value.status()))
        << bit << ": " << value.status();
  }
}

}  // namespace
}  // namespace cairn::kv::stress
