// From a member's store to that of another cluster's member.
#include <gtest/gtest.h>

#include <filesystem>
#include <functional>
#include <memory>
#include <string>

#include "kv/feature/recovery/backup/restored_directory.h"
#include "kv/model/errors.h"
#include "kv/model/key_value.h"
#include "kv/store/directory/disk_store_directory.h"
#include "kv/store/schema/schema.h"
#include "tests/kv/apply/member_under_test.h"
#include "tests/kv/feature/recovery/backup/backup_in_memory.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::test {
namespace {

namespace fs = std::filesystem;

class Restore : public testing::Test {
 protected:
  [[nodiscard]] std::string Path(const std::string& name) const { return directory_.path() + "/" + name; }

  static Members NewMembers() {
    Members members;
    members.config.voters = {raft::NodeId{7}, raft::NodeId{8}};
    members.members = {MemberInfo{.id = raft::NodeId{7}}, MemberInfo{.id = raft::NodeId{8}}};
    return members;
  }

  absl::StatusOr<recovery::RestoredStore> Run(const std::string& backup, const std::string& name,
                                              std::int64_t bump) {
    const auto reader = Read(backup);
    if (!reader.ok()) return reader.status();
    return recovery::RestoreStore(**reader, Path(name), {.members = NewMembers(), .revision_bump = bump});
  }

  // Of a store in which k is 1, and `more` was written behind its back.
  std::string BackupWith(const std::function<void(WriteBatch& batch)>& more) const {
    {
      MemberUnderTest old(Path("old"));
      old.Put("k", "1");
      EXPECT_TRUE(old.database().Close().ok());
    }
    DiskStoreDirectory store_directory(Path("old"), {});
    const OpenedStore store = *store_directory.OpenCurrent();
    const auto batch = store.kv->NewBatch();
    more(*batch);
    EXPECT_TRUE(store.kv->Write(*batch).ok());
    return Make(*store_directory.MakeImage(store));
  }

  TempDirectory directory_;
};

TEST_F(Restore, PreservesKeysLeasesAndClusterTime) {
  std::string backup;
  std::string before;
  std::string leases;
  {
    MemberUnderTest old(Path("old"));
    old.Grant(5, 100);
    for (int i = 0; i < 20; ++i) old.Put("k" + std::to_string(i % 7), std::to_string(i));
    old.PutWithLease("leased", 5);
    old.Delete("k3");
    EXPECT_EQ(old.reader().current_revision(), Revision{23});
    before = old.Range(All()).body.SerializeAsString();
    leases = LeasesOf(old);
    backup = Make(*old.database().MakeImage());
    old.Put("later", "is not in it");
  }
  const auto restored = Run(backup, "new", 1000);
  ASSERT_TRUE(restored.ok()) << restored.status();
  EXPECT_EQ(restored->revision, Revision{1023});
  EXPECT_EQ(restored->meta.last.index, raft::Index{23});

  MemberUnderTest fresh(Path("new"));
  EXPECT_EQ(fresh.applied(), raft::Index{23});
  EXPECT_EQ(*fresh.database().members(), NewMembers());
  EXPECT_EQ(fresh.reader().current_revision(), Revision{1023});
  EXPECT_EQ(fresh.reader().compacted_revision(), Revision{1023});
  EXPECT_EQ(fresh.Range(All()).body.SerializeAsString(), before) << "with versions and revisions";
  EXPECT_EQ(LeasesOf(fresh), leases);
  EXPECT_EQ(fresh.Get("k1", 23).status, errors::Compacted());
  EXPECT_EQ(fresh.reader().ReadHistory({.main = Revision{24}}, nullptr, {}).status(), errors::Compacted());
  EXPECT_EQ(fresh.Put("k1", "new").revision, Revision{1024});

  ASSERT_TRUE(Run(backup, "another member", 1000).ok());
  MemberUnderTest another(Path("another member"));
  EXPECT_EQ(another.database().digest().value, fresh.database().DigestAt(raft::Index{23}));
}

TEST_F(Restore, DropsTheOldClustersMetadata) {
  const std::string backup =
      BackupWith([](WriteBatch& batch) { batch.Put(Family::kMeta, "of a later version", "x"); });
  ASSERT_TRUE(Run(backup, "new", 1000).ok());
  DiskStoreDirectory store_directory(Path("new"), {});
  const OpenedStore store = *store_directory.OpenCurrent();
  EXPECT_EQ(*store.kv->Get(Family::kMeta, "of a later version"), nullptr);
}

TEST_F(Restore, WithoutABumpTheHistoryStays) {
  std::string backup;
  {
    MemberUnderTest old(Path("old"));
    old.Put("k", "1");
    old.Put("k", "2");
    backup = Make(*old.database().MakeImage());
  }
  const auto restored = Run(backup, "new", 0);
  ASSERT_TRUE(restored.ok()) << restored.status();
  MemberUnderTest fresh(Path("new"));
  EXPECT_EQ(fresh.reader().current_revision(), Revision{3});
  EXPECT_EQ(fresh.reader().compacted_revision(), kNeverCompacted);
  EXPECT_EQ(fresh.Get("k", 2).body.kvs(0).value(), "1");
}

TEST_F(Restore, AllMembersBeginWithTheSameHash) {
  std::string backup;
  {
    MemberUnderTest old(Path("old"));
    for (int i = 0; i < 100; ++i) old.Put("k" + std::to_string(i % 10), std::to_string(i));
    old.Compact(50);
    backup = Make(*old.database().MakeImage());
  }
  ASSERT_TRUE(Run(backup, "one", kRevisionBump).ok());
  ASSERT_TRUE(Run(backup, "two", kRevisionBump).ok());
  MemberUnderTest one(Path("one"));
  MemberUnderTest two(Path("two"));
  const auto hash = one.reader().HashKv(Revision{0});
  ASSERT_TRUE(hash.ok()) << hash.status();
  EXPECT_EQ(hash->hashed, Revision{kRevisionBump + 101});
  EXPECT_EQ(hash->hash, two.reader().HashKv(Revision{0})->hash);
}

// A request of many changes is written in several batches, and the revision with the last one. An image may
// be taken in between; raised, the revision would cover what was never finished.
TEST_F(Restore, RollsBackAPartlyAppliedRequest) {
  const std::string backup = BackupWith([](WriteBatch& batch) {
    std::string record;
    AppendKeyValue(record, {.key = "k",
                            .value = "unfinished",
                            .create = Revision{2},
                            .mod = Revision{3},
                            .version = 2,
                            .lease = LeaseId{0}});
    batch.Put(Family::kRevisions, schema::RevisionKey({.main = Revision{3}}),
              schema::ChangeHead(schema::ChangeKind::kPut, RevisionId{.main = Revision{2}}) + record);
  });
  ASSERT_TRUE(Run(backup, "new", 1000).ok());
  MemberUnderTest fresh(Path("new"));
  EXPECT_EQ(fresh.Get("k").body.kvs(0).value(), "1");
}

TEST_F(Restore, ADamagedBackupLeavesNoStore) {
  std::string backup;
  {
    MemberUnderTest old(Path("old"));
    old.Put("k", "1");
    backup = Make(*old.database().MakeImage());
  }
  backup[backup.size() - 1] = static_cast<char>(backup.back() ^ 1);
  const auto damaged = Run(backup, "new", 1000);
  EXPECT_TRUE(IsCorruption(damaged.status())) << damaged.status();
  EXPECT_FALSE(fs::exists(Path("new") + "/CURRENT"));
  backup[backup.size() - 1] = static_cast<char>(backup.back() ^ 1);
  const auto restored = Run(backup, "new", 1000);  // Where the other one was given up.
  EXPECT_TRUE(restored.ok()) << restored.status();
}

}  // namespace
}  // namespace cairn::kv::test
