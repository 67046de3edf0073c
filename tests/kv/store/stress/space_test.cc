// When dead space returns, and what the sizes say meanwhile, on RocksDB in format 6.

#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <future>
#include <optional>
#include <vector>

#include "kv/model/errors.h"
#include "kv/store/table_files.h"
#include "kv/store/view.h"
#include "raft/base/rng.h"
#include "raft/log/reserve_file.h"
#include "raft/replica/group.h"
#include "tests/eventually.h"
#include "tests/kv/store/stress/faulty_disk.h"
#include "tests/kv/store/stress/member.h"
#include "tests/kv/store/stress/model.h"

namespace cairn::kv::stress {
namespace {

class DeadSpace : public testing::Test {
 protected:
  static constexpr std::uint64_t kValue = 10'000;
  static constexpr std::uint64_t kAmple = UINT64_MAX;

  DeadSpace() {
    Open();
    Apply(RaiseToPackedRows());
  }

  void Open(std::uint64_t always_scanned_bytes = StoreOptions().always_scanned_bytes) {
    member_.reset();
    member_.emplace(
        Member::OnDisk(disk_.root(), {.reclaim_bytes = 0,
                                      .always_scanned_bytes = always_scanned_bytes,
                                      .compaction_pause = {},
                                      .on_damage = [this](const absl::Status&) { damaged_ = true; }})
            .value());
  }

  raft::Entry EntryOf(Payload command) {
    raft::Entry entry;
    entry.id = {.term = raft::Term{1}, .index = raft::Index{member_->applied() + 1}};
    entry.kind = raft::EntryKind::kCommand;
    entry.payload = std::move(command);
    return entry;
  }
  void Apply(Payload command) {
    const raft::Entry entry = EntryOf(std::move(command));
    ASSERT_TRUE(member_->Apply({&entry, 1}).ok());
  }

  // Writes one table with the keys [first, first + count).
  void Fill(int count, int first = 0, std::size_t bytes = kValue) {
    for (int key = first; key < first + count; ++key) {
      etcdserverpb::PutRequest put;
      put.set_key(fmt::format("k{:05}", key));
      put.mutable_value()->resize(bytes);
      for (char& byte : *put.mutable_value()) byte = static_cast<char>(rng_.Next());
      Apply(EncodeCommand(CommandKind::kPut, put.SerializeAsString()));
    }
    ASSERT_TRUE(member_->kv().FlushAll().ok());
  }

  // The compactor skips a table until RocksDB has moved it out of level 0.
  // REQUIRES: no compaction has been started, because files() is not thread-safe.
  void AwaitTableMoves() {
    ASSERT_TRUE(Eventually([&] {
      const std::vector<TableFile> tables = member_->kv().files().List(Family::kRevisions).value();
      return std::ranges::none_of(
          tables, [](const TableFile& table) { return table.level == 0 || table.being_compacted; });
    }));
  }

  void Delete(const std::string& key, const std::string& end) {
    etcdserverpb::DeleteRangeRequest request;
    request.set_key(key);
    request.set_range_end(end);
    Apply(EncodeCommand(CommandKind::kDeleteRange, request.SerializeAsString()));
  }

  void StartCompaction() {
    etcdserverpb::CompactionRequest request;
    request.set_revision(reader().current_revision().value());
    Apply(EncodeCommand(CommandKind::kCompact, request.SerializeAsString()));
  }
  bool IsCompacted() { return compactor().status().done == reader().current_revision(); }
  void Compact() {
    StartCompaction();
    ASSERT_TRUE(Eventually([&] { return IsCompacted(); }));
  }

  bool ShrinksTo(std::uint64_t values, std::uint64_t room = kAmple) {
    return Eventually([&] {
      member_->store->ReclaimSpace({.bytes = room});
      return reader().sizes().allocated < (values + 6) * kValue;
    });
  }
  // In values, once RocksDB has moved its new tables and a snapshot is the only obstacle.
  std::uint64_t Pinned() {
    EXPECT_TRUE(Eventually([&] {
      member_->store->ReclaimSpace({});
      return reader().sizes().pinned > 0;
    }));
    return reader().sizes().pinned / kValue;
  }
  std::uint64_t Dead() {
    const Reader::Sizes sizes = reader().sizes();
    return (sizes.allocated - sizes.in_use) / kValue;
  }
  Reader& reader() { return member_->store->reader(); }
  Compactor& compactor() { return member_->store->generation()->compactor(); }
  View TakeView() { return View::Take(member_->store->generation()).value(); }

  Rng rng_{1};
  std::atomic<bool> damaged_ = false;
  FaultyDisk disk_{1};
  std::optional<Member> member_;
};

TEST_F(DeadSpace, AViewPostponesItsReturnButNotAPhysicalCompaction) {
  Fill(50);
  Fill(50);
  std::optional<View> view = TakeView();
  Compact();
  EXPECT_EQ(Pinned(), 50U);
  EXPECT_EQ(Dead(), 50U);
  view.reset();
  EXPECT_TRUE(ShrinksTo(50));
}

TEST_F(DeadSpace, ViewsThatOverlapDoNotPostponeItForEver) {
  Fill(100);
  Fill(100);
  std::optional<View> first = TakeView();
  Compact();
  const View second = TakeView();
  for (int i = 0; i < 2; ++i) {
    Fill(1);
    Compact();
  }
  first.reset();
  EXPECT_TRUE(ShrinksTo(102));
}

TEST_F(DeadSpace, ALittleStaysUntilRoomIsShortAndIsCountedAfterARestart) {
  Fill(100);
  Fill(15);
  Compact();
  EXPECT_EQ(Dead(), 15U);
  ASSERT_TRUE(member_->store->Close().ok());
  Open();
  ASSERT_TRUE(Eventually([&] { return !reader().sizes().counting; }));
  EXPECT_EQ(Dead(), 15U);
  EXPECT_TRUE(ShrinksTo(100, /*room=*/10 * kValue));
}

TEST_F(DeadSpace, AScanOfAStoreThatWasNeverCompactedPassesAKeyWithManyRows) {
  ASSERT_GT(schema::HistoryKey("k", schema::EndOf(kNeverCompacted)),
            schema::HistoryKey("k", {.main = kFirstRevision}));
  for (int i = 0; i < 400; ++i) {
    etcdserverpb::PutRequest put;
    put.set_key("k");
    Apply(EncodeCommand(CommandKind::kPut, put.SerializeAsString()));
  }
  ASSERT_EQ(member_->store->Defragment(), absl::OkStatus());
  member_->store->FreezeIndex(Freeze::kAlways);
  ASSERT_TRUE(Eventually([&] { return member_->store->generation()->index().Empty(); }));
  ASSERT_EQ(member_->store->Defragment(), absl::OkStatus());
  EXPECT_EQ(TakeView().Lookup("k", schema::EndOf(Revision{2})).value().value().version, 1);
}

TEST_F(DeadSpace, ADefragmentationLeavesNone) {
  Fill(100);
  Fill(2);
  AwaitTableMoves();
  Compact();
  EXPECT_EQ(Dead(), 2U);
  ASSERT_EQ(member_->store->Defragment(), absl::OkStatus());
  EXPECT_EQ(Dead(), 0U);
}

TEST_F(DeadSpace, AStalledStreamEndsOnlyIfItsSpaceIsNeeded) {
  Fill(50);
  etcdserverpb::RangeRequest all;
  all.set_key("k");
  all.set_range_end("l");
  const auto overtaken = reader().OpenRange(all, {}).value();
  Fill(50);
  const auto current = reader().OpenRange(all, {}).value();
  Compact();
  EXPECT_EQ(Pinned(), 50U);
  member_->store->ReclaimSpace({.bytes = 60 * kValue});
  EXPECT_EQ(overtaken->Next({.bytes = kValue}).status(), absl::OkStatus());
  EXPECT_TRUE(ShrinksTo(50, /*room=*/40 * kValue));
  EXPECT_EQ(overtaken->Next({.bytes = kValue}).status(), errors::Compacted());
  EXPECT_EQ(current->Next({.bytes = kValue}).status(), absl::OkStatus());
}

TEST_F(DeadSpace, OnAFullDiskTablesAreStillUnlinkedAndRewritesFollowLater) {
  Fill(50);
  Fill(50);
  Fill(45);
  AwaitTableMoves();
  std::optional<View> view = TakeView();
  Compact();
  disk_.SetPolicy(
      [](Io io, const std::string& path) { return io == Io::kWrite && path.ends_with(".sst") ? ENOSPC : 0; });
  member_->store->ReclaimSpace({.bytes = 0});
  view.reset();
  EXPECT_TRUE(ShrinksTo(95, /*room=*/0));
  EXPECT_TRUE(
      Eventually([&] { return compactor().status().obstacle == Compactor::Status::Obstacle::kLacksSpace; }));
  disk_.SetPolicy({});
  EXPECT_TRUE(ShrinksTo(50));
  EXPECT_EQ(member_->store->background_status(), absl::OkStatus());
}

TEST_F(DeadSpace, ACompactedValueIsNoPreviousValueThoughItIsStillStored) {
  Fill(100);
  Fill(1);
  Compact();
  ASSERT_EQ(Dead(), 1U);
  EXPECT_EQ(reader().RecordBefore(reader().current_revision(), {.main = Revision{2}}).value(), std::nullopt);
}

TEST_F(DeadSpace, DamageInTheIndexIsReportedAndRemovesNothingAndTheMemberGoesOn) {
  Fill(50);
  Fill(50);
  const std::unique_ptr<WriteBatch> batch = member_->kv().NewBatch();
  batch->Put(Family::kIndex, schema::LatestKey("a"), "\xff");
  ASSERT_TRUE(member_->kv().Write(*batch).ok());
  Compact();
  EXPECT_TRUE(damaged_);
  EXPECT_GT(reader().sizes().in_use, 100 * kValue);
  Fill(1);
  Compact();
}

TEST_F(DeadSpace, RecordsThatSankToTheLastLevelWithTheirTombstonesGoToo) {
  Fill(50);
  Fill(50);
  std::optional<View> view = TakeView();
  const std::unique_ptr<WriteBatch> batch = member_->kv().NewBatch();
  for (std::int64_t dead = 2; dead < 52; ++dead)
    batch->Delete(Family::kRevisions, schema::RevisionKey({.main = Revision{dead}}));
  ASSERT_TRUE(member_->kv().Write(*batch).ok());
  std::atomic<bool> cancelled = false;
  ASSERT_TRUE(member_->kv().CompactAll(cancelled).ok());
  ASSERT_GT(reader().sizes().allocated, 100 * kValue);
  view.reset();
  Compact();
  EXPECT_TRUE(ShrinksTo(50));
}

TEST_F(DeadSpace, RandomValuesGoThoughTheirLiveNeighboursAreLargerBeforeCompression) {
  etcdserverpb::PutRequest put;
  put.set_value(std::string(10 * kValue, 'v'));
  for (int key = 0; key < 50; ++key) {
    put.set_key(std::to_string(key));
    Apply(EncodeCommand(CommandKind::kPut, put.SerializeAsString()));
  }
  Fill(50);
  Fill(50);
  Compact();
  EXPECT_TRUE(ShrinksTo(53));
}

TEST_F(DeadSpace, SmallTablesAreMerged) {
  for (int key = 0; key < 60; ++key) Fill(1, key);
  Compact();
  EXPECT_TRUE(Eventually([&] {
    member_->store->ReclaimSpace({});
    return member_->kv().Tables().size() < 20;
  }));
}

TEST_F(DeadSpace, TheIndexShrinksAfterAMassDeletion) {
  Fill(20'000, 0, /*bytes=*/0);
  Compact();
  Delete("k", "l");
  Fill(1);
  Compact();
  EXPECT_TRUE(ShrinksTo(1));
}

TEST_F(DeadSpace, ARecordOfAnEarlierReleaseIsReadForItsSize) {
  Fill(100);
  Compact();
  const std::unique_ptr<WriteBatch> batch = member_->kv().NewBatch();
  const std::string row = schema::LatestKey("k00050");
  const VersionInfo sized = *schema::LatestVersion(member_->kv(), nullptr, row).value();
  VersionInfo unsized = sized;
  unsized.size = 0;
  batch->Put(Family::kIndex, row, schema::EncodeVersion(unsized));
  ASSERT_TRUE(member_->kv().Write(*batch).ok());
  Fill(1);
  Compact();
  EXPECT_GT(sized.size, kValue);
  EXPECT_EQ(schema::LatestVersion(member_->kv(), nullptr, row).value(), sized);
}

TEST_F(DeadSpace, LargeDeadRecordsOfAnEarlierReleaseDoNotCountAsAverage) {
  for (int round = 0; round < 2; ++round) {
    etcdserverpb::PutRequest put;
    for (int key = 0; key < 1000; ++key) {
      put.set_key(fmt::format("s{}{}", round, key));
      Apply(EncodeCommand(CommandKind::kPut, put.SerializeAsString()));
    }
    Fill(50, 50 * round);
  }
  Compact();
  const std::unique_ptr<WriteBatch> batch = member_->kv().NewBatch();
  {
    const auto cursor = member_->kv().NewCursor(Family::kIndex, {});
    for (cursor->Seek(""); cursor->Valid(); cursor->Next()) {
      VersionInfo unsized = schema::DecodeVersion(cursor->value()).value();
      unsized.size = 0;
      batch->Put(Family::kIndex, cursor->key(), schema::EncodeVersion(unsized));
    }
  }
  ASSERT_TRUE(member_->kv().Write(*batch).ok());
  Delete("k", "l");
  Compact();
  EXPECT_LT(reader().sizes().in_use, 30 * kValue);
}

TEST_F(DeadSpace, RisingKeysLeaveFewTablesInEachFamily) {
  for (int key = 0; key < 60; ++key) {
    Fill(1, key, /*bytes=*/10);
    Fill(1, key, /*bytes=*/10);
    Compact();
  }
  EXPECT_TRUE(Eventually([&] {
    member_->store->ReclaimSpace({});
    return member_->kv().Tables().size() < 30;
  })) << member_->kv().Tables().size();
}

// The store's disk has no space to spare for optional writes.
TEST_F(DeadSpace, ATableThatACheckpointLinksIsNotRewrittenOnAShortDisk) {
  Fill(50);
  Fill(45);
  AwaitTableMoves();
  const std::string checkpoint = disk_.root() + "/checkpoint";
  ASSERT_EQ(member_->kv().Checkpoint(checkpoint), absl::OkStatus());
  std::optional<raft::ReserveFile> reserve(std::in_place, disk_.root());
  reserve->SetFloor(UINT64_MAX);
  Compact();
  EXPECT_EQ(Pinned(), 45U);
  std::filesystem::remove_all(checkpoint);
  EXPECT_TRUE(Eventually([&] {
    member_->store->ReclaimSpace({});
    return compactor().status().obstacle == Compactor::Status::Obstacle::kLacksSpace;
  }));
  reserve.reset();
  EXPECT_TRUE(ShrinksTo(50));
}

TEST_F(DeadSpace, TheApplierWaitsForSpaceUntilItReturnsOrTheMemberStops) {
  raft::ReserveFile reserve(disk_.root());
  member_->store->ReclaimSpace({.disk_is_low = true, .kept = Room::Kept::kFloorAndTable});
  for (const bool stops : {false, true}) {
    reserve.SetFloor(UINT64_MAX);
    etcdserverpb::PutRequest put;
    put.set_key("k");
    const raft::Entry entry = EntryOf(EncodeCommand(CommandKind::kPut, put.SerializeAsString()));
    std::future<absl::Status> applied =
        std::async(std::launch::async, [&] { return member_->Apply({&entry, 1}).status(); });
    EXPECT_EQ(applied.wait_for(std::chrono::milliseconds(100)), std::future_status::timeout);
    stops ? member_->store->CancelWaiters(errors::Stopped()) : reserve.SetFloor(0);
    EXPECT_EQ(applied.get().code(), stops ? absl::StatusCode::kResourceExhausted : absl::StatusCode::kOk);
  }
}

// An index that is too large to be scanned after each compaction.
class LargeIndex : public DeadSpace {
 protected:
  void SetUp() override {
    Open(/*always_scanned_bytes=*/0);
    Apply(RaiseToPackedRows());
    Fill(20'000, 0, /*bytes=*/0);
    Compact();
    ASSERT_TRUE(IsScanned());
    Fill(1, 0, /*bytes=*/0);
    Compact();
  }
  bool IsScanned() { return compactor().status().scanned == reader().current_revision(); }
  std::uint64_t SkippedByACount() {
    const auto cursor = member_->kv().NewCursor(Family::kIndex, {});
    std::uint64_t rows = 0;
    for (cursor->Seek(""); cursor->Valid(); cursor->Next()) ++rows;
    return rows + cursor->skipped_tombstones() - reader().sizes().keys;
  }
};

TEST_F(LargeIndex, IsScannedOnceEnoughHasDied) {
  EXPECT_FALSE(IsScanned());
  EXPECT_FALSE(reader().sizes().counting);
  for (int i = 0; i < 2; ++i) Fill(100);
  Compact();
  EXPECT_TRUE(IsScanned());
}

TEST_F(LargeIndex, IsScannedAgainForTheDeletionsAtTheCompactRevision) {
  Delete("k", "l");
  Compact();
  Fill(1, 0, /*bytes=*/0);
  Compact();
  EXPECT_TRUE(ShrinksTo(1));
}

TEST_F(LargeIndex, IsScannedForAPhysicalCompaction) {
  const raft::AwaitedStatus compacted;
  member_->store->WhenCompacted(reader().current_revision(), compacted.Setter());
  EXPECT_EQ(compacted.Wait(), absl::OkStatus());
  EXPECT_TRUE(IsScanned());
}

TEST_F(LargeIndex, IsScannedWhenRoomIsShort) {
  member_->store->ReclaimSpace({.bytes = kValue});
  EXPECT_TRUE(Eventually([&] { return IsScanned(); }));
}

TEST_F(LargeIndex, IsScannedAfterACrashButNotAfterACleanStop) {
  const Revision scanned = compactor().status().scanned;
  ASSERT_TRUE(Eventually([&] {
    member_->store->ReclaimSpace({});
    return compactor().status().obstacle == Compactor::Status::Obstacle::kNone;
  }));
  ASSERT_TRUE(member_->store->Close().ok());
  Open(/*always_scanned_bytes=*/0);
  Fill(1, 0, /*bytes=*/0);
  Compact();
  EXPECT_EQ(compactor().status().scanned, scanned);
  ASSERT_TRUE(member_->kv().FlushAll().ok());
  Open(/*always_scanned_bytes=*/0);
  EXPECT_TRUE(Eventually([&] { return IsScanned(); }));
}

TEST_F(LargeIndex, ReadsStopPayingForDeletedKeys) {
  Delete("k00000", "k00300");
  Fill(1, 500, /*bytes=*/0);
  Compact();
  ASSERT_GE(SkippedByACount(), 300U);
  etcdserverpb::RangeRequest first;
  first.set_key("k");
  first.set_range_end("k00301");
  EXPECT_TRUE(Eventually([&] {
    for (int i = 0; i < 10; ++i) EXPECT_TRUE(reader().Range(first, {}).ok());
    member_->store->ReclaimSpace({});
    return SkippedByACount() == 0;
  })) << SkippedByACount();
}

// Keys of a prefix and a suffix, each of them of a seeded length.
class DeletionPrice : public DeadSpace, public testing::WithParamInterface<std::uint64_t> {
 protected:
  static constexpr int kKeys = 5000;

  void SetUp() override {
    Rng rng(GetParam());
    const std::string prefix = "p" + std::string(rng.Chance(1, 2) ? rng.Below(300) : 0, 'x');
    const std::size_t random_bytes = rng.Chance(1, 3) ? 0 : rng.Below(rng.Chance(1, 2) ? 20 : 200);
    etcdserverpb::LeaseGrantRequest grant;
    grant.set_id(GetParam() % 2 == 0 ? 0 : 7);
    grant.set_ttl(600);
    if (grant.id() != 0) Apply(EncodeCommand(CommandKind::kLeaseGrant, grant.SerializeAsString()));
    etcdserverpb::PutRequest put;
    put.set_lease(grant.id());
    for (int key = 0; key < kKeys; ++key) {
      put.set_key(fmt::format("{}{:05}", prefix, key * 7919 % kKeys));
      for (std::size_t i = 0; i < random_bytes; ++i)
        put.mutable_key()->push_back(static_cast<char>(rng.Next()));
      Apply(EncodeCommand(CommandKind::kPut, put.SerializeAsString()));
    }
  }

  std::uint64_t BytesOnDisk() {
    member_->store->FreezeIndex(Freeze::kAlways);
    EXPECT_TRUE(Eventually([&] { return member_->store->generation()->index().Empty(); }));
    EXPECT_TRUE(member_->kv().FlushAll().ok());
    return member_->kv().bytes_on_disk();
  }
  std::uint64_t PriceOf(const DeletedKeys& keys) { return reader().PriceDeletion(keys, {}).value(); }

  const KeyRange all_ = KeyRange::FromPrefix("p");
};

TEST_F(DeadSpace, APriceCountsOnlyLiveKeysTowardsItsLimit) {
  Fill(100, 0, 10);
  Delete("k", "k00050");
  EXPECT_TRUE(reader().PriceDeletion(KeyRange::FromPrefix("k"), {.max_keys = 50}).ok());
  EXPECT_TRUE(absl::IsAborted(reader().PriceDeletion(KeyRange::FromPrefix("k"), {.max_keys = 49}).status()));
}

TEST_P(DeletionPrice, CoversWhatIsWrittenAndLittleMore) {
  const std::uint64_t before = BytesOnDisk();
  const std::uint64_t price = PriceOf(all_);
  EXPECT_EQ(PriceOf(LeaseId{7}), GetParam() % 2 == 0 ? 0 : price);
  const std::uint64_t price_of_all = reader().sizes().price_of_all;
  Delete("p", "q");
  const std::uint64_t written = BytesOnDisk() - before;
  EXPECT_LE(written, price);
  EXPECT_LE(written, price_of_all);
  EXPECT_GE(written, price / 3);
}

INSTANTIATE_TEST_SUITE_P(Seeds, DeletionPrice, testing::Range<std::uint64_t>(1, 11));

}  // namespace
}  // namespace cairn::kv::stress
