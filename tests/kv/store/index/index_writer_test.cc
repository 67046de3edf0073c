#include "kv/store/index/index_writer.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <vector>

#include "kv/store/generation.h"
#include "kv/store/schema/auth_rows.h"
#include "kv/store/schema/version_rows.h"
#include "kv/store/view.h"
#include "kv/store/writer.h"
#include "tests/kv/store/memory/memory_store_directory.h"

namespace cairn::kv::test {
namespace {

constexpr std::int64_t kVersions = 2000;

class IndexWriter : public testing::TestWithParam<ClusterVersion> {
 protected:
  static std::shared_ptr<Generation> Open(MemoryStoreDirectory& store_directory) {
    Members members;
    members.config.voters = {raft::NodeId{1}};
    auto generation = Generation::Open(store_directory.OpenCurrent().value(), {}, &members).value();
    const std::unique_ptr<WriteBatch> batch = generation->kv().NewBatch();
    schema::PutClusterVersion(GetParam(), *batch);
    EXPECT_TRUE(generation->kv().Write(*batch).ok());
    return generation;
  }
};
INSTANTIATE_TEST_SUITE_P(PlainAndPacked, IndexWriter,
                         testing::Values(kClusterVersionWithQuotas, kClusterVersionWithSizes));

void Overwrite(const std::shared_ptr<Generation>& generation, std::int64_t times) {
  Writer writer(generation, {});
  for (std::int64_t i = 0; i < times; ++i) {
    ASSERT_TRUE(
        writer.Put("k", "v", LeaseId{0}, writer.view().Lookup("k", writer.including_request()).value()).ok());
    writer.EndEntry({.term = raft::Term{1}, .index = Next(writer.state().applied.index)}, {});
  }
  ASSERT_TRUE(writer.Commit().ok());
}

void WriteBehind(Generation& generation) {
  generation.index().Freeze(generation.current());
  ASSERT_TRUE(WriteOldestFrozenTable(generation.index(), generation.kv()).ok());
  ASSERT_TRUE(generation.index().Empty());
}

using Versions = std::vector<std::int64_t>;

Versions VersionsIn(OrderedKv& kv, Family family) {
  Versions versions;
  const std::unique_ptr<Cursor> cursor = kv.NewCursor(family, {});
  for (cursor->Seek(""); cursor->Valid(); cursor->Next()) {
    const schema::VersionRow row = schema::DecodeVersionRow(cursor->value()).value();
    for (const VersionInfo& info : row.versions) versions.push_back(info.version);
  }
  return versions;
}

void ExpectEveryVersion(const std::shared_ptr<Generation>& generation, std::int64_t versions) {
  ASSERT_EQ(VersionsIn(generation->kv(), Family::kIndex), Versions({versions}));
  const View view = View::Take(generation).value();
  for (std::int64_t version = 1; version <= versions; ++version) {
    const auto found = view.Lookup("k", schema::EndOf(Revision{version + 1})).value();
    ASSERT_EQ(found.value_or(VersionInfo{}).version, version);
  }
}

TEST_P(IndexWriter, ACrashBetweenTheRowsAndTheirWatermarkLosesNoVersion) {
  std::uint64_t writes = 1;
  for (std::uint64_t kept = 1; kept <= writes; ++kept) {
    SCOPED_TRACE(fmt::format("flushed after write {}", kept));
    MemoryStoreDirectory store_directory;
    {
      const std::shared_ptr<Generation> generation = Open(store_directory);
      Overwrite(generation, 1);
      WriteBehind(*generation);  // So that the next table knows what it replaces.
      Overwrite(generation, kVersions - 1);
      const std::uint64_t before = store_directory.current().writes();
      store_directory.current().FlushAfterWrite(before + kept);
      WriteBehind(*generation);
      writes = store_directory.current().writes() - before;
      ExpectEveryVersion(generation, kVersions);
    }
    const std::shared_ptr<Generation> generation = Open(store_directory);
    Overwrite(generation, 7);  // The table has more now than the store.
    WriteBehind(*generation);
    ExpectEveryVersion(generation, kVersions + 7);
  }
  EXPECT_EQ(writes, 2U) << "one bulk write and the watermark";
}

// Exposes any lookup of the key in the column family.
void RemoveLatestRow(OrderedKv& kv) {
  const std::unique_ptr<WriteBatch> batch = kv.NewBatch();
  batch->Delete(Family::kIndex, schema::LatestKey("k"));
  ASSERT_TRUE(kv.Write(*batch).ok());
}

std::int64_t VersionNow(const std::shared_ptr<Generation>& generation) {
  const View view = View::Take(generation).value();
  return view.Lookup("k", schema::EndOf(view.current())).value().value_or(VersionInfo{}).version;
}

TEST_P(IndexWriter, AHotKeyStaysInMemory) {
  MemoryStoreDirectory store_directory;
  const std::shared_ptr<Generation> generation = Open(store_directory);
  Overwrite(generation, 2);
  WriteBehind(*generation);

  RemoveLatestRow(generation->kv());

  EXPECT_EQ(VersionNow(generation), 2);
}

TEST_P(IndexWriter, AKeyThatIsNoLongerHotIsEvicted) {
  MemoryStoreDirectory store_directory;
  const std::shared_ptr<Generation> generation = Open(store_directory);
  Overwrite(generation, 2);
  WriteBehind(*generation);
  Overwrite(generation, 1);
  EXPECT_EQ(VersionNow(generation), 3);
  WriteBehind(*generation);
  EXPECT_EQ(VersionNow(generation), 3);
  EXPECT_NE(generation->index().tables()->hot_keys, nullptr);

  WriteBehind(*generation);  // Of a table without the key.

  EXPECT_EQ(VersionNow(generation), 3);
  EXPECT_EQ(generation->index().tables()->hot_keys, nullptr);
}

TEST_P(IndexWriter, AKnownPredecessorIsNotReadAgain) {
  MemoryStoreDirectory store_directory;
  const std::shared_ptr<Generation> generation = Open(store_directory);
  Overwrite(generation, 2);
  WriteBehind(*generation);
  Overwrite(generation, 2);
  OrderedKv& kv = generation->kv();
  RemoveLatestRow(kv);

  WriteBehind(*generation);

  EXPECT_EQ(VersionsIn(kv, Family::kIndex), Versions({4}));
  EXPECT_EQ(VersionsIn(kv, Family::kVersions), Versions({3, 2, 1}));
}

// To the applier a deleted key is one that was never there.
TEST_P(IndexWriter, ADeletionBecomesHistoryWhenItsKeyIsPutAgain) {
  MemoryStoreDirectory store_directory;
  const std::shared_ptr<Generation> generation = Open(store_directory);
  Overwrite(generation, 2);
  WriteBehind(*generation);
  Writer writer(generation, {});
  ASSERT_TRUE(writer.Delete("k", *writer.view().Lookup("k", writer.including_request()).value()).ok());
  writer.EndEntry({.term = raft::Term{1}, .index = Next(writer.state().applied.index)}, {});
  ASSERT_TRUE(writer.Commit().ok());
  WriteBehind(*generation);

  Overwrite(generation, 1);
  WriteBehind(*generation);

  EXPECT_EQ(VersionsIn(generation->kv(), Family::kIndex), Versions({1}));
  EXPECT_EQ(VersionsIn(generation->kv(), Family::kVersions), Versions({0, 2, 1}));
}

TEST_P(IndexWriter, RollbackRestoresTheRowsOfTheRevision) {
  MemoryStoreDirectory store_directory;
  const std::shared_ptr<Generation> generation = Open(store_directory);
  Overwrite(generation, 4);  // At the revisions 2 to 5.
  WriteBehind(*generation);
  OrderedKv& kv = generation->kv();
  const auto expect_after = [&kv](Revision revision, const Versions& latest, const Versions& older) {
    SCOPED_TRACE(revision.value());
    const std::unique_ptr<WriteBatch> batch = kv.NewBatch();
    ASSERT_TRUE(RollBackVersions(kv, *batch, "k", schema::EndOf(revision)).ok());
    ASSERT_TRUE(kv.Write(*batch).ok());
    EXPECT_EQ(VersionsIn(kv, Family::kIndex), latest);
    EXPECT_EQ(VersionsIn(kv, Family::kVersions), older);
  };
  expect_after(Revision{5}, {4}, {3, 2, 1});
  expect_after(Revision{3}, {2}, {1});
  expect_after(Revision{1}, {}, {});
}

}  // namespace
}  // namespace cairn::kv::test
