#include "kv/store/writer.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "kv/store/index/index_writer.h"
#include "kv/store/schema/lease_rows.h"
#include "tests/kv/store/memory/memory_kv.h"

namespace cairn::kv::test {
namespace {

std::shared_ptr<Generation> OpenGeneration(std::shared_ptr<MemoryKv> kv) {
  Members members;
  members.config.voters = {raft::NodeId{1}};
  members.members = {MemberInfo{.id = raft::NodeId{1}}};
  return *Generation::Open({.kv = std::move(kv), .name = "memory", .remove = {}}, {}, &members);
}

raft::EntryId Entry(std::uint64_t index) { return {.term = raft::Term{1}, .index = raft::Index{index}}; }

TEST(Writer, ASplitRequestPublishesAnEarlierCompaction) {
  const std::shared_ptr<Generation> generation = OpenGeneration(std::make_shared<MemoryKv>());
  Writer writer(generation, {.batch_bytes = 1});
  ASSERT_TRUE(writer.Put("a", "1", LeaseId{0}, std::nullopt).ok());
  writer.EndEntry(Entry(1), ClusterTime{1});
  writer.SetCompacted(Revision{2});
  writer.EndEntry(Entry(2), ClusterTime{2});
  ASSERT_TRUE(writer.Put("b", "1", LeaseId{0}, std::nullopt).ok());
  ASSERT_TRUE(writer.SplitIfLarge().ok());

  std::promise<std::pair<Revision, Revision>> taken;
  std::future<std::pair<Revision, Revision>> seen = taken.get_future();
  std::thread reader([&] {
    const absl::StatusOr<View> view = View::Take(generation);
    taken.set_value({view->current(), view->compacted()});
  });
  const bool before_the_end = seen.wait_for(std::chrono::seconds(10)) == std::future_status::ready;
  EXPECT_TRUE(writer.TakeVisible().compacted.has_value());
  writer.EndEntry(Entry(3), ClusterTime{3});
  ASSERT_TRUE(writer.Commit().ok());
  reader.join();

  EXPECT_TRUE(before_the_end);
  EXPECT_EQ(seen.get(), std::pair(Revision{2}, Revision{2}));
  EXPECT_EQ(generation->current(), Revision{3});
}

TEST(Writer, TheFeedGetsEachRevisionOnceDespiteSplits) {
  const std::shared_ptr<Generation> generation = OpenGeneration(std::make_shared<MemoryKv>());
  Writer writer(generation, {.batch_bytes = 1});
  ASSERT_TRUE(writer.Put("a", "1", LeaseId{0}, std::nullopt).ok());
  writer.EndEntry(Entry(1), ClusterTime{1});
  ASSERT_TRUE(writer.Put("b", "1", LeaseId{0}, std::nullopt).ok());
  ASSERT_TRUE(writer.SplitIfLarge().ok());
  ASSERT_TRUE(writer.Put("c", "1", LeaseId{0}, std::nullopt).ok());
  ASSERT_TRUE(writer.SplitIfLarge().ok());
  EXPECT_EQ(generation->state().applied, Entry(1));
  writer.EndEntry(Entry(2), ClusterTime{2});
  ASSERT_TRUE(writer.Commit().ok());
  const Writer::Visible visible = writer.TakeVisible();
  ASSERT_EQ(visible.revisions.size(), 2U);
  EXPECT_EQ(visible.revisions[0]->revision, Revision{2});
  EXPECT_EQ(visible.revisions[1]->revision, Revision{3});
  EXPECT_EQ(visible.revisions[1]->events.size(), 2U);
}

// Attached are the keys whose live version names the lease, and no others: also of a request that never was.
TEST(Writer, RollbackRemovesStaleLeaseAttachments) {
  const auto kv = std::make_shared<MemoryKv>();
  const auto rows = [&kv] {
    std::string keys;
    for (const LeaseId id : {LeaseId{1}, LeaseId{2}}) {
      const CursorBounds bounds = schema::AttachedRows(id);
      const auto cursor = kv->NewCursor(Family::kLease, bounds, nullptr);
      for (cursor->Seek(bounds.lower); cursor->Valid(); cursor->Next()) {
        keys += fmt::format("{}:{} ", id, schema::AttachedKey(cursor->key()));
      }
    }
    return keys;
  };
  const std::shared_ptr<Generation> generation = OpenGeneration(kv);
  Writer writer(generation, {.batch_bytes = 1});
  writer.GrantLease(LeaseId{1}, {.ttl_seconds = 9, .deadline = ClusterTime{9000}});
  writer.GrantLease(LeaseId{2}, {.ttl_seconds = 9, .deadline = ClusterTime{9000}});
  ASSERT_TRUE(writer.Put("a", "1", LeaseId{1}, std::nullopt).ok());
  writer.EndEntry(Entry(1), ClusterTime{1});
  ASSERT_TRUE(writer.Commit().ok());
  ASSERT_EQ(rows(), "1:a ");

  const auto live = [&](std::string_view key) {
    return *writer.view().Lookup(key, writer.including_request());
  };
  ASSERT_TRUE(writer.Put("a", "2", LeaseId{2}, live("a")).ok());
  ASSERT_TRUE(writer.Put("b", "1", LeaseId{2}, std::nullopt).ok());
  ASSERT_TRUE(writer.Put("a", "3", LeaseId{1}, live("a")).ok());
  ASSERT_TRUE(writer.Delete("a", *live("a")).ok());
  ASSERT_TRUE(writer.SplitIfLarge().ok());
  ASSERT_EQ(rows(), "2:b ");

  OpenGeneration(kv);
  EXPECT_EQ(rows(), "1:a ");
}

// "a" has two versions and "b" one, all written behind and none in memory.
class WriterPrefetch : public testing::Test {
 protected:
  void SetUp() override {
    for (const char* key : {"a", "a", "b"}) {
      Put(key);
      WriteBehind();
    }
  }

  void Put(std::string_view key) {
    ASSERT_TRUE(
        writer_.Put(key, "", LeaseId{0}, writer_.view().Lookup(key, writer_.including_request()).value())
            .ok());
    writer_.EndEntry(Entry(writer_.state().applied.index.value() + 1), {});
  }
  void WriteBehind() {
    ASSERT_TRUE(writer_.Commit().ok());
    generation_->index().Freeze(generation_->current());
    ASSERT_TRUE(WriteOldestFrozenTable(generation_->index(), generation_->kv()).ok());
    writer_.RefreshView();
  }
  void DamageRow(std::string_view key) {
    const std::unique_ptr<WriteBatch> batch = generation_->kv().NewBatch();
    batch->Put(Family::kIndex, schema::LatestKey(key), "\xff");
    ASSERT_TRUE(generation_->kv().Write(*batch).ok());
  }
  std::int64_t VersionOf(std::string_view key, std::optional<Revision> at = std::nullopt) {
    const RevisionId id = at ? schema::EndOf(*at) : writer_.including_request();
    return writer_.view().Lookup(key, id).value().value_or(VersionInfo{}).version;
  }

  const std::shared_ptr<Generation> generation_ = OpenGeneration(std::make_shared<MemoryKv>());
  Writer writer_{generation_, {}};
};

TEST_F(WriterPrefetch, ReadsEachRowOnceWithTheSameResults) {
  writer_.PrefetchKeys({"c", "a", "c", "a"});
  DamageRow("a");
  DamageRow("c");

  EXPECT_EQ(VersionOf("a"), 2);
  EXPECT_EQ(VersionOf("a", Revision{2}), 1);
  EXPECT_EQ(VersionOf("b"), 1);
  EXPECT_EQ(VersionOf("c"), 0);
}

TEST_F(WriterPrefetch, HidesNoLaterVersion) {
  writer_.PrefetchKeys({"a", "c"});
  Put("a");
  Put("c");
  EXPECT_EQ(VersionOf("a"), 3);
  EXPECT_EQ(VersionOf("c"), 1);

  WriteBehind();

  EXPECT_EQ(VersionOf("a"), 3);
  EXPECT_EQ(VersionOf("c"), 1);
}

TEST_F(WriterPrefetch, LeavesErrorsToTheLookup) {
  DamageRow("a");

  writer_.PrefetchKeys({"a", "b"});

  EXPECT_EQ(writer_.view().Lookup("a", writer_.including_request()).status().code(),
            absl::StatusCode::kDataLoss);
  EXPECT_EQ(VersionOf("b"), 1);
}

TEST(WriterDeathTest, AnEntryWithAnEndedLeaseIsNotSplitAnyMore) {
  Writer writer(OpenGeneration(std::make_shared<MemoryKv>()), {.batch_bytes = 1});
  writer.GrantLease(LeaseId{1}, {.ttl_seconds = 9, .deadline = ClusterTime{9000}});
  writer.RemoveLease(LeaseId{1});
  EXPECT_DEATH(writer.SplitIfLarge().IgnoreError(), "cannot be split any more");
}

}  // namespace
}  // namespace cairn::kv::test
