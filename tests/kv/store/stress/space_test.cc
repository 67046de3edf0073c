// When dead space returns, and what the sizes say meanwhile, on RocksDB in format 6.

#include <gtest/gtest.h>

#include <algorithm>
#include <optional>
#include <vector>

#include "kv/model/errors.h"
#include "kv/store/table_files.h"
#include "kv/store/view.h"
#include "raft/base/rng.h"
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

  void Open() {
    member_.reset();
    member_.emplace(
        Member::OnDisk(disk_.root(), {.reclaim_bytes = 0,
                                      .compaction_pause = {},
                                      .on_damage = [this](const absl::Status&) { damaged_ = true; }})
            .value());
  }

  void Apply(Payload command) {
    raft::Entry entry;
    entry.id = {.term = raft::Term{1}, .index = raft::Index{member_->applied() + 1}};
    entry.kind = raft::EntryKind::kCommand;
    entry.payload = std::move(command);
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

  void StartCompaction() {
    etcdserverpb::CompactionRequest request;
    request.set_revision(reader().current_revision().value());
    Apply(EncodeCommand(CommandKind::kCompact, request.SerializeAsString()));
  }
  bool IsCompacted() { return compactor().done() == reader().current_revision(); }
  void Compact() {
    StartCompaction();
    ASSERT_TRUE(Eventually([&] { return IsCompacted(); }));
  }

  bool ShrinksTo(std::uint64_t values, std::uint64_t room = kAmple) {
    return Eventually([&] {
      member_->store->ReclaimSpace(room);
      return reader().sizes().allocated < (values + 6) * kValue;
    });
  }
  // In values, once RocksDB has moved its new tables and a snapshot is the only obstacle.
  std::uint64_t Pinned() {
    EXPECT_TRUE(Eventually([&] {
      member_->store->ReclaimSpace(kAmple);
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
  member_->store->ReclaimSpace(60 * kValue);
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
  member_->store->ReclaimSpace(0);
  view.reset();
  EXPECT_TRUE(ShrinksTo(95, /*room=*/0));
  EXPECT_TRUE(Eventually([&] { return compactor().lacked_space(); }));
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
    member_->store->ReclaimSpace(kAmple);
    return member_->kv().Tables().size() < 20;
  }));
}

TEST_F(DeadSpace, TheIndexShrinksAfterAMassDeletion) {
  Fill(20'000, 0, /*bytes=*/0);
  Compact();
  etcdserverpb::DeleteRangeRequest all;
  all.set_key("k");
  all.set_range_end("l");
  Apply(EncodeCommand(CommandKind::kDeleteRange, all.SerializeAsString()));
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

// In memory, with the inline worker: all work that is due has been done when a call returns.
class LargeIndex : public DeadSpace {
 protected:
  void SetUp() override {
    member_.reset();
    member_.emplace(Member::InMemory());
    Apply(RaiseToPackedRows());
    etcdserverpb::PutRequest put;
    for (int key = 0; key < 900; ++key) {  // Over 8 MiB, for an interval of two seconds.
      put.set_key(std::to_string(key) + std::string(kValue, 'k'));
      Apply(EncodeCommand(CommandKind::kPut, put.SerializeAsString()));
    }
    Compact();
    Fill(1);
    StartCompaction();
    ASSERT_FALSE(IsCompacted());
  }
};

TEST_F(LargeIndex, FrequentCompactionsShareALaterScan) {
  for (int tick = 0; tick < 20; ++tick) {
    Fill(1);
    StartCompaction();
    ASSERT_TRUE(reader().sizes().counting) << tick;
    member_->store->ReclaimSpace(kAmple);
  }
  EXPECT_TRUE(IsCompacted());
}

TEST_F(LargeIndex, APhysicalCompactionDoesNotWait) {
  const auto result = std::make_shared<std::optional<absl::Status>>();
  member_->store->WhenCompacted(reader().current_revision(),
                                [result](const absl::Status& status) { *result = status; });
  EXPECT_EQ(*result, absl::OkStatus());
}

TEST_F(LargeIndex, AStoreThatIsShortOfRoomDoesNotWait) {
  member_->store->ReclaimSpace(900 * kValue);
  EXPECT_TRUE(IsCompacted());
}

}  // namespace
}  // namespace cairn::kv::stress
