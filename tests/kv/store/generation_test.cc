#include "kv/store/generation.h"

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "etcd/rpc.pb.h"
#include "kv/store/range/range_cursor.h"
#include "kv/store/store.h"
#include "kv/store/view.h"
#include "kv/store/worker.h"
#include "kv/store/writer.h"
#include "tests/kv/store/memory/memory_kv.h"

namespace cairn::kv::test {
namespace {

std::shared_ptr<Generation> OpenRemovable(bool& removed) {
  Members members;
  members.config.voters = {raft::NodeId{1}};
  members.members = {MemberInfo{.id = raft::NodeId{1}}};
  return *Generation::Open(
      {.kv = std::make_shared<MemoryKv>(), .name = "memory", .remove = [&removed] { removed = true; }}, {},
      &members);
}

TEST(Generation, ARetiredOneIsClosedAndRemovedByTheWorkerAndNotByItsLastReader) {
  bool removed = false;
  std::shared_ptr<Generation> generation = OpenRemovable(removed);
  ManualWorker worker;
  generation->SetCloseExecutor([&worker](absl::AnyInvocable<void()> close) {
    worker.Post(Worker::Urgency::kWhenIdle, std::move(close));
  });
  std::optional<View> view = *View::Take(generation);
  generation->Retire();
  generation.reset();
  view.reset();
  EXPECT_FALSE(removed);
  worker.RunAll();
  EXPECT_TRUE(removed);
}

TEST(Generation, AStoreOfAnUnknownFormatIsRejectedAndLeftAlone) {
  for (const std::int64_t format : {schema::kFormat - 1, schema::kNewestFormat + 1}) {
    const auto kv = std::make_shared<MemoryKv>();
    const std::unique_ptr<WriteBatch> batch = kv->NewBatch();
    batch->Put(Family::kMeta, schema::kFormatRow, schema::EncodeRevision(Revision{format}));
    batch->Put(Family::kMeta, schema::kStateRow, schema::EncodeState({}));
    ASSERT_TRUE(kv->Write(*batch).ok());
    const std::uint64_t writes = kv->writes();
    EXPECT_TRUE(absl::IsFailedPrecondition(
        Generation::Open({.kv = kv, .name = "memory", .remove = {}}, {}, nullptr).status()));
    EXPECT_EQ(kv->writes(), writes);
  }
}

TEST(Generation, ARetiredOneIsRemovedInlineWithoutAWorker) {
  bool removed = false;
  std::shared_ptr<Generation> generation = OpenRemovable(removed);
  generation->SetCloseExecutor([](const absl::AnyInvocable<void()>&) {});
  generation->Retire();
  generation.reset();
  EXPECT_TRUE(removed);
}

TEST(Generation, OneThatIsNotRetiredKeepsItsFiles) {
  bool removed = false;
  OpenRemovable(removed).reset();
  EXPECT_FALSE(removed);
}

TEST(Generation, AStreamedReadHoldsNoRecordsInMemoryBetweenItsPieces) {
  bool removed = false;
  const std::shared_ptr<Generation> generation = OpenRemovable(removed);
  Writer writer(generation, {});
  for (const char* key : {"a", "b", "c"}) ASSERT_TRUE(writer.Put(key, "1", LeaseId{0}, std::nullopt).ok());
  writer.EndEntry({.term = raft::Term{1}, .index = raft::Index{1}}, ClusterTime{1});
  ASSERT_TRUE(writer.Commit().ok());
  const auto records = generation->records().Pin();
  const auto holders = [&records] { return records.use_count(); };
  const auto others = holders();

  etcdserverpb::RangeRequest all;
  all.set_key("a");
  all.set_range_end(std::string(1, '\0'));
  const auto memory = std::make_shared<ByteBudget>(0);
  const auto cursor = OpenRangeCursor([&] { return std::shared_ptr(generation); }, memory,
                                      std::make_shared<IdleViews>(), all, {});
  ASSERT_TRUE(cursor.ok()) << cursor.status();
  EXPECT_EQ(holders(), others);
  for (bool last = false; !last;) {
    const auto piece = (*cursor)->Next({.bytes = 1});
    ASSERT_TRUE(piece.ok()) << piece.status();
    EXPECT_EQ(holders(), others);
    last = piece->last;
  }
}

}  // namespace
}  // namespace cairn::kv::test
