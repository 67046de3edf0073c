#include "kv/feature/etcd/format/import_store.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "kv/feature/etcd/format/export_backup.h"
#include "kv/feature/etcd/format/export_store.h"
#include "kv/store/directory/disk_store_directory.h"
#include "kv/store/schema/auth_rows.h"
#include "raft/base/files.h"
#include "raft/base/rng.h"
#include "tests/kv/apply/member_under_test.h"
#include "tests/kv/feature/etcd/format/etcd_files.h"
#include "tests/kv/feature/recovery/backup/backup_in_memory.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::test {
namespace {

class Migration : public testing::Test {
 protected:
  [[nodiscard]] std::string Path(const std::string& name) const { return directory_.path() + "/" + name; }

  [[nodiscard]] std::shared_ptr<Generation> Open(const std::string& name) const {
    return Generation::Open(DiskStoreDirectory(Path(name), {}).OpenCurrent().value(), {}, nullptr).value();
  }

  recovery::RestoredContents Import(const BoltContents& contents, const std::string& name,
                                    std::int64_t bump = 0) const {
    etcd::Snapshot source = OpenEtcd(WriteBolt(contents)).value();
    return etcd::ImportStore(source, Path(name), {.members = OneMember(), .revision_bump = bump},
                             {.key_index_bytes = 32 << 10})
        .value();
  }

  [[nodiscard]] BoltContents Export(const std::string& name) const {
    std::string file;
    etcd::bolt::BucketWriter writer = WriterInto(file);
    EXPECT_EQ(etcd::ExportStore(View::Take(Open(name)).value(), writer, IgnoreProgress), absl::OkStatus());
    return ReadBolt(file).value();
  }

  static std::map<std::string, std::string> Rows(const Generation& generation, Family family) {
    std::map<std::string, std::string> rows;
    const auto cursor = generation.kv().NewCursor(family, {.lower = "", .upper = std::nullopt});
    for (cursor->Seek(""); cursor->Valid(); cursor->Next()) rows.emplace(cursor->key(), cursor->value());
    return rows;
  }

  // Checks the announced size and the digest.
  static std::string Stream(std::unique_ptr<StoreImage> image) {
    const auto stream = etcd::OpenExportStream(std::move(image)).value();
    while (!stream->Prepare().value()) {
    }
    const std::uint64_t announced = stream->bytes();
    std::string file;
    for (std::string piece = stream->Next().value(); !piece.empty(); piece = stream->Next().value()) {
      EXPECT_LT(piece.size(), 2U << 20);
      file += piece;
    }
    EXPECT_EQ(file.size(), announced);
    file += stream->Digest();
    EXPECT_EQ(OpenEtcd(file).status(), absl::OkStatus());
    return file;
  }

  // Streams a store after `change` has edited its rows.
  BoltContents StreamEdited(const std::string& name, absl::FunctionRef<void(WriteBatch&)> change) const {
    DiskStoreDirectory store_directory(Path(name), {});
    const OpenedStore store = store_directory.OpenCurrent().value();
    const auto batch = store.kv->NewBatch();
    change(*batch);
    EXPECT_TRUE(store.kv->Write(*batch).ok());
    return ReadBolt(Stream(store_directory.MakeImage(store).value())).value();
  }

  TempDirectory directory_;
};

TEST_F(Migration, ImportWritesWhatTheApplierWrites) {
  {
    MemberUnderTest member(Path("applied"));
    member.SetTime(ClusterTime{0});
    member.Grant(-1, 60);
    member.Grant(1, 90);
    Rng rng(1);
    for (int i = 0; i < 2000; ++i) {
      const std::string key = std::to_string(rng.Below(300));
      if (rng.Below(8) == 0) {
        member.Delete(key, key + "5");
      } else {
        member.PutWithLease(key, static_cast<std::int64_t>(rng.Below(3)) - 1);
      }
    }
    ASSERT_TRUE(member.database().Close().ok());
  }
  // Members restored by different releases must get the same cluster ID.
  EXPECT_EQ(Import(Export("applied"), "imported").checksum, 1189145161061496960U);

  const auto applied = Open("applied");
  const auto imported = Open("imported");
  ASSERT_GT(applied->current(), Revision{1500});
  schema::StateRow expected = applied->state();
  expected.applied = imported->state().applied;
  EXPECT_TRUE(imported->state() == expected);
  EXPECT_TRUE(Rows(*imported, Family::kRevisions) == Rows(*applied, Family::kRevisions));
  EXPECT_EQ(Rows(*imported, Family::kLease), Rows(*applied, Family::kLease));
  const View left = View::Take(applied).value();
  const View right = View::Take(imported).value();
  for (std::int64_t revision = applied->current().value(); revision > 0; revision -= 97) {
    const RevisionId at = schema::EndOf(Revision{revision});
    for (int key = 0; key < 300; ++key) {
      ASSERT_TRUE(left.Lookup(std::to_string(key), at).value() ==
                  right.Lookup(std::to_string(key), at).value())
          << key << " at " << revision;
    }
  }
}

TEST_F(Migration, AnUnfinishedCompactionCountsAsDone) {
  BoltContents contents = EtcdContents(9);
  contents["meta"]["finishedCompactRev"] = etcd::EncodeRevision({.main = Revision{2}});
  contents["meta"]["scheduledCompactRev"] = etcd::EncodeRevision({.main = Revision{7}});
  Import(contents, "store");
  EXPECT_EQ(Export("store")["key"].size(), 3U);
  const auto store = Open("store");
  EXPECT_EQ(store->compacted(), Revision{7});
  const std::unique_ptr<WriteBatch> first_start = store->kv().NewBatch();
  schema::PutClusterVersion(kSupportedClusterVersion, *first_start);
  ASSERT_TRUE(store->kv().Write(*first_start).ok());
  store->compactor().RequestAll();
  while (store->compactor().Step().value() != Compactor::NextStep::kNone) {
  }
  EXPECT_EQ(Rows(*store, Family::kRevisions).size(), 3U);
}

TEST_F(Migration, ThePlaceholderOfABumpedRevisionIsNoKey) {
  BoltContents contents = EtcdContents(3);
  const std::string bumped = etcd::EncodeRevision({.main = Revision{1000}});
  contents["key"][bumped] = "";
  contents["meta"]["scheduledCompactRev"] = bumped;
  EXPECT_EQ(Import(contents, "store").store.revision, Revision{1000});
  EXPECT_EQ(Open("store")->state().live_keys, 1);
  EXPECT_EQ(Export("store")["key"].rbegin()->first, bumped);
}

TEST_F(Migration, ALeaseKeepsItsCheckpointedTime) {
  Import(EtcdContents(3), "store");
  const GrantedLease expected{.ttl_seconds = 60, .deadline = ClusterTime{20'000}};
  EXPECT_TRUE(Open("store")->leases().Find(LeaseId{7}) == expected);
}

TEST_F(Migration, TheChecksumCoversExactlyWhatIsImported) {
  BoltContents contents = EtcdContents(3);
  const std::uint64_t checksum = Import(contents, "a").checksum;
  contents["meta"]["consistent_index"] = BigEndian64(99);
  EXPECT_EQ(Import(contents, "b").checksum, checksum);
  EXPECT_NE(Import(contents, "c", 10).checksum, checksum);
  contents["lease"].clear();
  EXPECT_NE(Import(contents, "d").checksum, checksum);
}

TEST_F(Migration, OnlyUsersAndRolesRaiseTheClusterVersion) {
  BoltContents contents = EtcdContents(3);
  contents["auth"]["authRevision"] = BigEndian64(9);
  const std::uint64_t checksum = Import(contents, "without").checksum;
  EXPECT_EQ(Open("without")->cluster_version(), kFirstClusterVersion);
  contents["authUsers"]["u"] = "\x0a\x01u";
  EXPECT_NE(Import(contents, "with").checksum, checksum);
  const auto store = Open("with");
  EXPECT_EQ(store->cluster_version(), kClusterVersionWithAuth);
  EXPECT_EQ(store->auth()->revision, 9U);
}

TEST_F(Migration, AStreamHoldsTheRowsOfAnExport) {
  MemberUnderTest member(Path("applied"));
  member.Grant(1, 90);
  for (int i = 0; i < 50; ++i) member.Put(std::to_string(i % 20), std::string(100'000, 'v'));
  const std::string file = Stream(member.database().MakeImage().value());
  EXPECT_EQ(etcd::BackupLabelOf(file).value_or(etcd::BackupLabel{}).keys, 20);
  BoltContents contents = ReadBolt(file).value();
  EXPECT_EQ(contents["key"].size(), 50U);
  EXPECT_EQ(contents["lease"].size(), 1U);
  Import(contents, "imported");
  EXPECT_TRUE(Export("imported") == contents);
}

TEST_F(Migration, AStreamOmitsCompactedRecordsWhileTheIndexIsBehindAndAPartlyWrittenRequest) {
  Import(EtcdContents(4), "store");
  Import(EtcdContents(10), "later");
  BoltContents streamed = StreamEdited("store", [this](WriteBatch& batch) {
    for (const auto& [key, value] : Rows(*Open("later"), Family::kRevisions))
      batch.Put(Family::kRevisions, key, value);
    schema::StateRow state;
    state.revision = Revision{9};
    batch.Put(Family::kMeta, schema::kStateRow, schema::EncodeState(state));
    batch.Put(Family::kMeta, schema::kCompactedRow, schema::EncodeRevision(Revision{7}));
  });
  auto expected = EtcdContents(9)["key"];
  expected.erase(expected.begin(), expected.find(etcd::EncodeRevision({.main = Revision{7}})));
  EXPECT_EQ(streamed["key"], expected);
}

TEST_F(Migration, AnImportCanBeCancelledInEachStep) {
  for (const std::string last : {"reading", "indexing", "writing"}) {
    const auto cancel = [&](std::string_view step, auto, auto) {
      return step.starts_with(last) ? absl::CancelledError("") : absl::OkStatus();
    };
    auto source = etcd::Snapshot::Open(std::make_unique<MemoryFile>(WriteBolt(EtcdContents(9))),
                                       recovery::BackupDigest::kOptional, cancel);
    EXPECT_TRUE(
        absl::IsCancelled(etcd::ImportStore(source.value(), Path(last), {.members = OneMember()}).status()))
        << last;
  }
}

TEST_F(Migration, AnInterruptedExportLeavesNothing) {
  Import(EtcdContents(3), "store");
  DiskStoreDirectory store_directory(Path("store"), {});
  ASSERT_TRUE(files::Append(Path("backup"),
                            Make(store_directory.MakeImage(store_directory.OpenCurrent().value()).value()))
                  .ok());
  std::filesystem::create_directory(Path("out"));
  for (const std::string_view last : {"unpacking", "writing", "computing"}) {
    int calls = 0;
    const Progress progress = [&](std::string_view step, auto, auto) {
      EXPECT_FALSE(std::filesystem::exists(Path("out/db")));
      return ++calls > 2 && step.starts_with(last) ? absl::CancelledError("") : absl::OkStatus();
    };
    auto backup = etcd::BackupFile::Open(Path("backup"), {}, recovery::BackupDigest::kRequired, progress);
    const auto result = etcd::ExportBackup(backup.value(), Path("out/db"), progress);
    EXPECT_TRUE(absl::IsCancelled(result.status())) << result.status();
    EXPECT_TRUE(std::filesystem::is_empty(Path("out"))) << last;
  }
}

}  // namespace

}  // namespace cairn::kv::test
