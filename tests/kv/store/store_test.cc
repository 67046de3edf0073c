#include "kv/store/store.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "kv/store/schema/schema.h"
#include "kv/store/writer.h"
#include "tests/kv/store/memory/memory_store_directory.h"

namespace cairn::kv::test {
namespace {

Members SoleVoter() {
  Members members;
  members.config.voters = {raft::NodeId{1}};
  members.members = {MemberInfo{.id = raft::NodeId{1}}};
  return members;
}

TEST(StoreFreeze, TheKeyTableIsFullAtTheMembersShareOfItsBudget) {
  for (const std::uint64_t permille : {750U, 1000U}) {
    MemoryStoreDirectory directory;
    const std::unique_ptr<Store> store =
        *Store::Open(directory, std::make_unique<ManualWorker>(),
                     {.key_index_tail_bytes = 10'000, .flush_permille = permille}, SoleVoter());
    Writer writer(store->generation(), {});
    ASSERT_TRUE(writer.Put("key", std::string(8000, 'v'), LeaseId{0}, std::nullopt).ok());
    writer.EndEntry({.term = raft::Term{1}, .index = raft::Index{1}}, ClusterTime{1});
    ASSERT_TRUE(writer.Commit().ok());
    store->FreezeIndex(Freeze::kIfFull);
    EXPECT_EQ(store->generation()->index().OldestFrozen().has_value(), permille == 750);
  }
}

class StoreWithTwoFrozenTables : public testing::Test {
 protected:
  void SetUp() override {
    auto worker = std::make_unique<ManualWorker>();
    worker_ = worker.get();
    store_ = *Store::Open(store_directory_, std::move(worker), {}, SoleVoter());
    Writer writer(store_->generation(), {});
    std::uint64_t index = 0;
    for (const std::string_view key : {"first", "second"}) {
      ASSERT_TRUE(writer.Put(key, "value", LeaseId{0}, std::nullopt).ok());
      writer.EndEntry({.term = raft::Term{1}, .index = raft::Index{++index}}, ClusterTime{1});
      ASSERT_TRUE(writer.Commit().ok());
      store_->FreezeIndex(Freeze::kAlways);
    }
  }

  // Nothing: there is no such row.
  void SetIndexRow(std::string_view key, std::optional<std::string_view> value) {
    const std::unique_ptr<WriteBatch> batch = store_directory_.current().NewBatch();
    if (value) {
      batch->Put(Family::kIndex, schema::LatestKey(key), *value);
    } else {
      batch->Delete(Family::kIndex, schema::LatestKey(key));
    }
    ASSERT_TRUE(store_directory_.current().Write(*batch).ok());
  }

  MemoryStoreDirectory store_directory_;
  ManualWorker* worker_ = nullptr;
  std::unique_ptr<Store> store_;
};

TEST_F(StoreWithTwoFrozenTables, WritesBothBehind) {
  worker_->RunAll();
  EXPECT_TRUE(store_->background_status().ok());
  EXPECT_TRUE(store_->generation()->index().Empty());
}

// The second task would begin the first table again, and trust what the applier had found before any of it
// was written.
TEST_F(StoreWithTwoFrozenTables, WritesNothingBehindOnceThatHasFailed) {
  SetIndexRow("first", "\xff");
  ASSERT_TRUE(worker_->RunOne());
  ASSERT_TRUE(absl::IsDataLoss(store_->background_status())) << store_->background_status();
  SetIndexRow("first", std::nullopt);

  const std::uint64_t writes = store_directory_.current().writes();
  ASSERT_TRUE(worker_->RunOne());
  EXPECT_EQ(store_directory_.current().writes(), writes);
}

}  // namespace
}  // namespace cairn::kv::test
