#include <gtest/gtest.h>

#include <map>
#include <random>

#include "kv/feature/etcd/takeover/change_feed.h"
#include "kv/feature/etcd/takeover/source_snapshot.h"
#include "tests/kv/feature/etcd/format/etcd_files.h"
#include "tests/kv/feature/etcd/takeover/following_member.h"

namespace cairn::kv::test {
namespace {

// etcd's key bucket under random changes and compactions, beside a store that gets the same requests.
class RandomEtcd {
 public:
  explicit RandomEtcd(unsigned seed) : random_(seed) {}

  void Change() {
    const std::string key = fmt::format("k{}", random_() % 6);
    etcd::EtcdChange change{.id = {.main = Next(revision())}, .kv = {.key = key, .value = {}}};
    const std::string value(random_() % 8 == 0 ? 260'000 : 3, static_cast<char>(random_()));
    change.deletion = live_rows_.contains(key) && random_() % 2 == 0;
    if (change.deletion) {
      model.Delete(key);
    } else {
      model.Put(key, value);
      const mvccpb::KeyValue kv = model.Get(key).body.kvs(0);
      change.kv = {.key = key,
                   .value = value,
                   .create = Revision{kv.create_revision()},
                   .mod = revision(),
                   .version = kv.version()};
    }
    const etcd::Row row = etcd::EncodeChange(change);
    contents_["key"][row.key] = row.value;
    live_rows_.erase(key);
    if (!change.deletion) live_rows_[key] = row.key;
    if (random_() % 12 == 0) Compact(row.key.substr(0, 17));
  }

  etcd::Snapshot Snapshot() { return *OpenEtcd(WriteBolt(contents_)); }
  Revision revision() { return model.reader().current_revision(); }

  MemoryStoreDirectory directory;
  MemberUnderTest model{directory};

 private:
  void Compact(const std::string& encoded_revision) {
    std::map<std::string, std::string> kept;
    for (const auto& [key, row] : live_rows_) kept[row] = contents_["key"][row];
    contents_["key"] = kept;
    contents_["meta"][std::string(etcd::kFinishedCompactionRow)] = encoded_revision;
  }

  std::mt19937 random_;
  BoltContents contents_ = {{"key", {}}, {"meta", {}}, {"lease", {}}};
  std::map<std::string, std::string> live_rows_;
};

absl::Status LoadInto(FollowingMember& f, etcd::Snapshot snapshot, int proposals = INT32_MAX) {
  f.proposals_left = proposals;
  CAIRN_RETURN_IF_ERROR(f.Enter(FollowPhase::kLoading));
  return etcd::takeover::LoadKeys(f.local, f.local.state().version, snapshot, IgnoreProgress);
}

TEST(LoadKeys, ReachesEtcdsHistoryFromAnyEarlierOrInterruptedLoad) {
  int interrupted = 0;
  for (unsigned seed = 0; seed < 40; ++seed) {
    RandomEtcd source(seed);
    FollowingMember f;
    for (unsigned round = 0; round < 4; ++round) {
      for (int i = 0; i < 10; ++i) source.Change();
      if (!LoadInto(f, source.Snapshot(), static_cast<int>(2 + (seed + round) % 3)).ok()) ++interrupted;
    }
    ASSERT_EQ(LoadInto(f, source.Snapshot()), absl::OkStatus()) << "seed " << seed;
    ASSERT_EQ(f.local.revision(), source.revision());
    const Revision compacted = f.member.reader().compacted_revision();
    EXPECT_LE(compacted, source.Snapshot().compacted());
    etcdserverpb::RangeRequest all = All();
    for (Revision at = std::max(kFirstRevision, compacted); at <= source.revision(); at = Next(at)) {
      all.set_revision(at.value());
      ASSERT_TRUE(f.member.Range(all).body.SerializeAsString() ==
                  source.model.Range(all).body.SerializeAsString())
          << "seed " << seed << ", revision " << at.value();
    }
  }
  EXPECT_GT(interrupted, 10);
}

TEST(SnapshotKeys, FindsAChangedAndAMissingKey) {
  FollowingMember f;
  ASSERT_TRUE(LoadInto(f, *OpenEtcd(WriteBolt(EtcdContents(3)))).ok());
  const auto compare_after_put = [&](std::string_view key, std::string_view value) {
    BoltContents contents = EtcdContents(3);
    const etcd::Row row = etcd::EncodeChange({.id = {.main = Revision{3}, .sub = 1},
                                              .kv = {.key = key,
                                                     .value = value,
                                                     .create = Revision{2},
                                                     .mod = Revision{3},
                                                     .version = 2,
                                                     .lease = LeaseId{7}}});
    contents["key"][row.key] = row.value;
    etcd::Snapshot snapshot = *OpenEtcd(WriteBolt(contents));
    return etcd::takeover::SnapshotKeys::Read(snapshot)->Compare(f.member.reader(), IgnoreProgress);
  };
  EXPECT_EQ(compare_after_put("k", "value"), absl::OkStatus());
  EXPECT_EQ(compare_after_put("k", "other"),
            absl::FailedPreconditionError("the key \"k\" differs from etcd's at revision 3"));
  EXPECT_EQ(compare_after_put("more", "value"),
            absl::FailedPreconditionError("etcd has 2 keys at revision 3, and cairn 1"));
}

}  // namespace
}  // namespace cairn::kv::test
