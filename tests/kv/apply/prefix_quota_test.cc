#include "kv/apply/prefix_quota.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <map>

#include "cairn/quota_state.pb.h"
#include "kv/model/errors.h"
#include "tests/kv/apply/member_under_test.h"
#include "tests/kv/apply/random_requests.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::test {
namespace {

// 0 bytes remove it.
Payload QuotaCommand(const std::string& prefix, std::uint64_t bytes, std::uint64_t keys = 0) {
  v1::ChangeQuota change;
  change.set_prefix(prefix);
  if (bytes > 0) {
    change.mutable_limits()->set_bytes(static_cast<std::int64_t>(bytes));
    change.mutable_limits()->set_keys(static_cast<std::int64_t>(keys));
  }
  return EncodeCommand(CommandKind::kChangeQuota, change.SerializeAsString());
}

Payload RecountOn(MemberUnderTest& member) {
  return EncodeQuotaCorrections(
      member.database().RecountQuotas([](const auto&) { return true; }, {}).value());
}

// The rules under which the logs of releases 0.4.0 and 0.5.0 replay. LiveQuotas has the present ones.
class PrefixQuotas : public testing::Test {
 protected:
  static constexpr std::int64_t kOne = VersionBytes("a/1", "v");

  PrefixQuotas() { member_.Apply(RaiseTo(kClusterVersionWithQuotas)); }

  absl::Status Set(const std::string& prefix, std::uint64_t bytes, std::uint64_t keys = 0) {
    absl::Status status = member_.Apply(QuotaCommand(prefix, bytes, keys))->status;
    member_.Apply(RecountOn(member_));
    return status;
  }

  static etcdserverpb::TxnRequest Puts(std::initializer_list<const char*> keys) {
    etcdserverpb::TxnRequest txn;
    for (const char* key : keys) {
      auto& put = *txn.add_success()->mutable_request_txn()->add_success()->mutable_request_put();
      put.set_key(key);
      put.set_value("v");
    }
    return txn;
  }

  MemoryStoreDirectory directory_;
  MemberUnderTest member_{directory_, SmallOptions(), kFirstClusterVersion};
};

TEST_F(PrefixQuotas, HistoryCountsUntilItIsCompacted) {
  member_.Put("a/1", "v");
  member_.Put("a/1", "v");
  ASSERT_TRUE(Set("a/", 3 * kOne).ok());
  EXPECT_TRUE(member_.Put("a/1", "v").ok());
  EXPECT_EQ(member_.Put("a/1", "").status, errors::NoSpace());
  EXPECT_TRUE(member_.Put("a0", "v").ok());
  EXPECT_TRUE(member_.database().alarms()->raised.empty());
  member_.Compact(3);
  member_.Apply(RecountOn(member_));
  EXPECT_EQ(member_.Put("a/1", "vv").status, errors::NoSpace());
  EXPECT_TRUE(member_.Put("a/1", "v").ok());
  EXPECT_EQ(member_.Delete("a/1").body.deleted(), 1);
}

TEST_F(PrefixQuotas, ATransactionFitsAsAWholeInTheBranchThatRuns) {
  ASSERT_TRUE(Set("a/", 2 * kOne).ok());
  ASSERT_TRUE(Set("b/", 2 * kOne).ok());
  etcdserverpb::TxnRequest txn = Puts({"a/1", "b/1", "a/2", "c", "a/3"});
  EXPECT_EQ(member_.Txn(txn).status, errors::NoSpace());
  EXPECT_EQ(member_.reader().current_revision(), kFirstRevision);
  *txn.mutable_failure() = txn.success();
  txn.mutable_success()->RemoveLast();
  EXPECT_TRUE(member_.Txn(txn).ok());
}

TEST_F(PrefixQuotas, AValueThatAPutKeepsCountsAgain) {
  member_.Put("a/1", std::string(600, 'v'));
  ASSERT_TRUE(Set("a/", 1000).ok());
  etcdserverpb::PutRequest put;
  put.set_key("a/1");
  put.set_ignore_value(true);
  EXPECT_EQ(member_.Put(put).status, errors::NoSpace());
}

TEST_F(PrefixQuotas, TheKeyLimitRejectsOnlyNewKeys) {
  ASSERT_TRUE(Set("a/", 9999, 2).ok());
  EXPECT_EQ(member_.Txn(Puts({"a/1", "a/2", "a/3"})).status, errors::NoSpace());
  EXPECT_TRUE(member_.Txn(Puts({"a/1", "a/2"})).ok());
  ASSERT_TRUE(Set("a/", 9999, 1).ok());
  EXPECT_TRUE(member_.Put("a/1", "w").ok());
  member_.Delete("a/1");
  EXPECT_EQ(member_.Put("a/3", "v").status, errors::NoSpace());
  member_.Delete("a/2");
  EXPECT_TRUE(member_.Put("a/3", "v").ok());
}

TEST_F(PrefixQuotas, PrefixesMustNotOverlap) {
  ASSERT_TRUE(Set("a/b/", 1).ok());
  for (const char* prefix : {"a", "a/b", "a/b/c"})
    EXPECT_THAT(std::string(MessageOf(Set(prefix, 1))), testing::HasSubstr("overlaps with 'a/b/'"));
  for (const char* prefix : {"a/b/", "a/b0", "a/a"}) EXPECT_TRUE(Set(prefix, 2).ok());
  EXPECT_EQ(Set("a/b/c", 0), errors::QuotaNotFound());
  EXPECT_FALSE(Set("", 1).ok());
  EXPECT_FALSE(Set(std::string(kMaxQuotaPrefixBytes + 1, 'x'), 1).ok());
}

TEST(PrefixQuotaSearch, AgreesWithAScanForPrefixesOfAnyLength) {
  Rng rng(1);
  PrefixQuotaTable table;
  std::string key;
  for (int i = 0; i < 20'000; ++i) {
    key.resize(rng.Below(key.size() + 1));
    for (const auto size = rng.Between(5, 30); key.size() < size;) key += "\0a\x80\xff"[rng.Below(4)];
    const auto all = table.all();
    const auto found =
        std::ranges::find_if(all, [&](const auto& each) { return key.starts_with(each->prefix); });
    ASSERT_EQ(table.Covering(key), found == all.end() ? nullptr : found->get());
    if (all.size() < 1000 && table.Overlapping(key) == nullptr) table.Add(key);
  }
  EXPECT_TRUE(std::ranges::is_sorted(table.all(), {}, [](const auto& each) { return each->prefix; }));
}

// A few prefixes that come and go, so that the start which they have in common keeps changing.
TEST(PrefixQuotaSearch, AgreesWithAScanWhilePrefixesAreRemoved) {
  Rng rng(2);
  PrefixQuotaTable table;
  for (int i = 0; i < 20'000; ++i) {
    std::string key(rng.Below(20), 'm');
    for (auto more = rng.Between(1, 3); more > 0; --more) key += "am\xff"[rng.Below(3)];
    const auto all = table.all();
    const auto found =
        std::ranges::find_if(all, [&](const auto& each) { return key.starts_with(each->prefix); });
    ASSERT_EQ(table.Covering(key), found == all.end() ? nullptr : found->get());
    if (!all.empty() && rng.Chance(1, 2)) table.Remove(std::string(all[rng.Below(all.size())]->prefix));
    if (table.Overlapping(key) == nullptr) table.Add(key);
    for (const auto& quota : table.all()) ASSERT_EQ(table.Covering(quota->prefix + "z"), quota.get());
  }
}

class LiveQuotas : public PrefixQuotas {
 protected:
  static constexpr std::int64_t kQuota = 1 << 20;
  static constexpr std::int64_t kLease = 7;

  LiveQuotas() {
    member_.Apply(RaiseTo(kClusterVersionWithSizes));
    etcdserverpb::LeaseGrantRequest grant;
    grant.set_id(kLease);
    grant.set_ttl(1000);
    member_.Apply(EncodeCommand(CommandKind::kLeaseGrant, grant.SerializeAsString()));
    EXPECT_TRUE(Set("a/", kQuota).ok());
  }

  bool Accepts(const std::string& key, std::size_t value_bytes, std::int64_t lease = 0) {
    etcdserverpb::PutRequest put;
    put.set_key(key);
    put.set_value(std::string(value_bytes, 'v'));
    put.set_lease(lease);
    return member_.Put(put).ok();
  }
  void FillWithKeys(std::size_t value_bytes, std::int64_t lease = 0) {
    while (Accepts(fmt::format("a/{}", ++keys_), value_bytes, lease)) ASSERT_LE(usage().bytes, 3 * kQuota);
  }
  void FillWithHistory(const std::string& key, std::size_t value_bytes) {
    while (Accepts(key, value_bytes)) ASSERT_LE(usage().bytes, 3 * kQuota);
  }
  PrefixUsage usage() { return member_.database().quotas()->Find("a/")->usage(); }

  int keys_ = 0;
};

TEST_F(LiveQuotas, AFullTenantTakesLocksAndUpdatesAndWritesAgainAfterADeletion) {
  ASSERT_TRUE(Accepts("a/pod", 5000) && Accepts("a/large", kQuota / 4 + 20'000));
  FillWithKeys(20'000);
  FillWithKeys(1000);
  EXPECT_LE(usage().live_bytes, kQuota);
  EXPECT_GT(usage().live_bytes, kQuota - 1100);
  EXPECT_FALSE(Accepts("a/event", 2000, kLease));
  FillWithKeys(500, kLease);
  EXPECT_TRUE(Accepts("a/failover", 100));
  FillWithKeys(0);
  for (int i = 0; i < 10; ++i) EXPECT_TRUE(Accepts(fmt::format("a/lock{}", i), 100, kLease));
  FillWithKeys(100, kLease);
  EXPECT_FALSE(Accepts("a/pod", 7000));
  EXPECT_TRUE(Accepts("a/pod", 5500));
  member_.Delete("a/large");
  EXPECT_TRUE(Accepts("a/new", 20'000));
}

TEST_F(LiveQuotas, AHeldLockOutlivesAFloodOfLocksWhichTheTenantCanRevoke) {
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_id(kLease + 1);
  grant.set_ttl(1000);
  member_.Apply(EncodeCommand(CommandKind::kLeaseGrant, grant.SerializeAsString()));
  ASSERT_TRUE(Accepts("a/held", 10, kLease + 1));
  FillWithKeys(0, kLease);
  for (int i = 0; i < 1000; ++i) ASSERT_TRUE(Accepts("a/held", 100, kLease + 1));
  etcdserverpb::LeaseRevokeRequest revoke;
  revoke.set_id(kLease);
  member_.Apply(EncodeCommand(CommandKind::kLeaseRevoke, revoke.SerializeAsString()));
  EXPECT_EQ(usage().keys, 1);
  EXPECT_TRUE(Accepts("a/lock", 10, kLease + 1));
  EXPECT_TRUE(Accepts("a/config", 500));
}

TEST_F(LiveQuotas, AFloodOfOverwritesLeavesSpaceForSmallerOnes) {
  ASSERT_TRUE(Accepts("a/lease", 500) && Accepts("a/pod", 5000) && Accepts("a/old", 600'000));
  FillWithHistory("a/flood", 40'000);
  for (int i = 0; i < 50; ++i) ASSERT_TRUE(Accepts("a/pod", 5000));
  FillWithHistory("a/pod", 5000);
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(Accepts("a/lease", 500));
  EXPECT_TRUE(Accepts("a/leader", 20, kLease));
  EXPECT_FALSE(Accepts("a/new", 5000));
  member_.Delete("a/old");
  EXPECT_TRUE(Accepts("a/new", 5000));
}

TEST_F(LiveQuotas, OnlyAFewLocksExceedTheKeyLimit) {
  ASSERT_TRUE(Set("a/", kQuota, 32).ok());
  FillWithKeys(0);
  FillWithKeys(500, kLease);
  EXPECT_EQ(usage().keys, 32);
  FillWithKeys(0, kLease);
  EXPECT_EQ(usage().keys, 35);
}

TEST_F(LiveQuotas, AKeyThatATransactionDeletesMakesRoomOnce) {
  ASSERT_TRUE(Set("a/", kQuota, 2).ok());
  ASSERT_TRUE(Accepts("a/1", 1) && Accepts("a/2", 1));
  etcdserverpb::TxnRequest txn = Puts({"a/3", "a/4"});
  for (const char* key : {"a/1", "a/1", "a/absent"})
    txn.add_success()->mutable_request_delete_range()->set_key(key);
  EXPECT_EQ(member_.Txn(txn).status, errors::NoSpace());
  txn.mutable_success()->DeleteSubrange(0, 1);
  EXPECT_TRUE(member_.Txn(txn).ok());
}

// Tombstones are as large as these keys.
TEST_F(LiveQuotas, WithoutCompactionAPrefixStaysWithinThreeQuotas) {
  FillWithKeys(0, kLease);
  FillWithHistory("a/1", 0);
  for (int key = 1; key < keys_; ++key) member_.Delete(fmt::format("a/{}", key));
  EXPECT_EQ(usage().live_bytes, 0);
  EXPECT_LE(usage().bytes, 3 * kQuota);
  EXPECT_GT(usage().bytes, 3 * kQuota - kQuota / 100);
}

TEST_F(LiveQuotas, TheIndexGivesTheSizeOfEachValue) {
  for (const std::size_t size : {0U, 1U, 126U, 127U, 128U, 129U, 16'383U, 16'384U, 16'385U, 0U}) {
    ASSERT_TRUE(Accepts("a/k", size, size % 2 == 0 ? kLease : 0));
    EXPECT_EQ(usage().live_bytes, 67 + static_cast<std::int64_t>(size));
  }
}

// Three members apply one log at their own pace. The first is on RocksDB; the others crash, or get a
// snapshot.
class QuotaCluster {
 public:
  explicit QuotaCluster(std::uint64_t seed) : requests_(seed), rng_(requests_.rng()) {
    for (std::size_t i = 0; i < others_.size(); ++i) Restart(i);
    Append(RaiseTo(kClusterVersionWithQuotas));
  }

  void Run() {
    std::uint64_t until_upgrade = rng_.Below(400);
    for (const raft::Entry& entry : requests_.Entries(400)) {
      if (until_upgrade-- == 0) Append(RaiseTo(kClusterVersionWithSizes));
      if (entry.kind == raft::EntryKind::kCommand) Append(entry.payload);
      if (rng_.Chance(1, 12)) ChangeAQuota();
      if (rng_.Chance(1, 25)) CompactRecent();
      // A recount may come from a former leader, late, or twice.
      if (rng_.Chance(1, 10)) recounts_.push_back(RecountOn(rng_.Chance(1, 2) ? first_ : *others_[0]));
      if (rng_.Chance(1, 5) && !recounts_.empty())
        Append(recounts_[recounts_.size() - 1 - rng_.Below(std::min<std::size_t>(3, recounts_.size()))]);
      const std::size_t other = rng_.Below(2);
      if (rng_.Chance(1, 4)) CatchUp(other);
      if (rng_.Chance(1, 8)) Crash(other);
      if (rng_.Chance(1, 30)) SendSnapshot(other);
      if (testing::Test::HasFailure()) return;
    }
  }

  int comparisons = 0;
  int live_comparisons = 0;
  int rejections = 0;

 private:
  static DatabaseOptions Splitting() {
    DatabaseOptions options = SmallOptions();
    options.batch_bytes = 64;
    options.store.key_index_bytes = 2 << 10;
    options.store.reclaim_bytes = 0;  // A store this small would keep its compacted records.
    return options;
  }

  void Append(const Payload& command) {
    first_.SetTime(ClusterTime{100 * (log_.size() + 1)});
    log_.push_back(first_.NextEntry(raft::EntryKind::kCommand, command));
    const bool has_alarm = !first_.database().alarms()->raised.empty();
    if (first_.Apply(command)->status == errors::NoSpace() && !has_alarm) ++rejections;
    ExpectRightUsage(first_);
  }

  void ChangeAQuota() {
    constexpr std::array<const char*, 6> kPrefixes = {"a", "b", "ba", "d/", "e", "\xff"};
    const char* const prefix = kPrefixes[rng_.Below(kPrefixes.size())];
    const std::uint64_t bytes = rng_.Chance(1, 6) ? 0 : std::uint64_t{200} << rng_.Below(11);
    Append(QuotaCommand(prefix, bytes, rng_.Below(4)));
  }

  void CompactRecent() {
    etcdserverpb::CompactionRequest request;
    request.set_revision(first_.reader().current_revision().value() -
                         static_cast<std::int64_t>(rng_.Below(6)));
    Append(EncodeCommand(CommandKind::kCompact, request.SerializeAsString()));
  }

  void Restart(std::size_t i) {
    others_[i].reset();
    others_[i] = std::make_unique<MemberUnderTest>(homes_[i], Splitting(), kFirstClusterVersion);
  }

  void CatchUp(std::size_t i) {
    std::vector<raft::ApplyItem> items;
    for (std::size_t at = others_[i]->applied().value(); at < log_.size(); ++at)
      items.emplace_back().entry = log_[at];
    ASSERT_TRUE(others_[i]->machine().Apply(items).ok());
    ExpectRightUsage(*others_[i]);
  }

  // It returns to the state after any one write, which may be in the middle of a request.
  void Crash(std::size_t i) {
    homes_[i].current().FlushAfterWrite(homes_[i].current().writes() + 1 + rng_.Below(12));
    CatchUp(i);
    Restart(i);
    ExpectRightUsage(*others_[i]);
  }

  void SendSnapshot(std::size_t to) {
    CatchUp(1 - to);
    if (others_[to]->applied() == first_.applied()) return;
    const auto source = others_[1 - to]->machine().OpenSnapshot().value();
    auto sink = others_[to]->machine().ReceiveSnapshot(source->meta(), source->manifest()).value();
    for (auto at = sink->next(); at.file < source->files().size(); at = sink->next()) {
      std::string bytes;
      ASSERT_TRUE(source->Read(at.file, at.offset, source->files()[at.file].size - at.offset, bytes).ok());
      ASSERT_TRUE(sink->Write(at, bytes).ok());
    }
    ASSERT_TRUE(sink->Finish().ok());
    ASSERT_TRUE(others_[to]->machine().Install(std::move(sink)).ok());
    ExpectRightUsage(*others_[to]);
  }

  // The oracle adds up what a client can read: the keys at the compact revision, and the later events.
  static std::map<std::string, std::int64_t> ReadableBytes(MemberUnderTest& member) {
    const Revision oldest = std::max(member.reader().compacted_revision(), kFirstRevision);
    etcdserverpb::RangeRequest request = All();
    request.set_revision(oldest.value());
    const auto old = member.Range(request);
    std::map<std::string, std::int64_t> bytes;
    for (const auto& kv : old.body.kvs()) bytes[kv.key()] += 64 + std::ssize(kv.key() + kv.value());
    const auto history =
        member.reader()
            .ReadHistory({.main = Next(oldest)}, nullptr, {.revisions = SIZE_MAX, .bytes = SIZE_MAX})
            .value();
    for (const auto& revision : history.revisions) {
      for (const Event& event : revision->events)
        bytes[std::string(event.key)] +=
            64 + std::ssize(event.key) + std::ssize(DecodeKeyValue(event.record.bytes())->value);
    }
    return bytes;
  }

  void ExpectRightUsage(MemberUnderTest& member) {
    EXPECT_EQ(member.database().digest().value, first_.database().DigestAt(member.applied()));
    const auto table = member.database().quotas();
    const auto readable = ReadableBytes(member);
    for (const auto& quota : table->all()) {
      if (quota->counted_at.load() == PrefixQuota::kNeverCounted) continue;
      std::int64_t bytes = 0;
      std::int64_t keys = 0;
      std::int64_t live_bytes = 0;
      for (const auto& [key, size] : readable) {
        if (!key.starts_with(quota->prefix)) continue;
        bytes += size;
        const auto now = member.Get(key);
        keys += now.body.count();
        for (const auto& kv : now.body.kvs()) live_bytes += 64 + std::ssize(key + kv.value());
      }
      EXPECT_EQ(quota->keys, keys) << quota->prefix << " at entry " << member.applied().value();
      EXPECT_GE(quota->bytes, bytes);
      if (const auto counted = quota->usage().live_bytes) {
        EXPECT_EQ(*counted, live_bytes) << quota->prefix << " at entry " << member.applied().value();
        ++live_comparisons;
      }
      if (quota->NeedsRecount(member.reader().compacted_revision())) continue;
      EXPECT_EQ(quota->bytes, bytes) << quota->prefix << " at entry " << member.applied().value();
      ++comparisons;
    }
  }

  RandomRequests requests_;
  Rng& rng_;
  TempDirectory directory_;
  MemberUnderTest first_{directory_.path(), SmallOptions(), kFirstClusterVersion};
  std::array<MemoryStoreDirectory, 2> homes_;
  std::array<std::unique_ptr<MemberUnderTest>, 2> others_;
  std::vector<raft::Entry> log_;
  std::vector<Payload> recounts_;
};

void CompareWithRecounts(int seeds) {
  int live_comparisons = 0;
  int comparisons = 0;
  int rejections = 0;
  for (int seed = 1; seed <= seeds && !::testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    QuotaCluster cluster(static_cast<std::uint64_t>(seed));
    cluster.Run();
    comparisons += cluster.comparisons;
    live_comparisons += cluster.live_comparisons;
    rejections += cluster.rejections;
  }
  EXPECT_GT(comparisons, 500 * seeds);
  EXPECT_GT(live_comparisons, 250 * seeds);
  EXPECT_GT(rejections, 5 * seeds / 2);
}

// A start adds up the changes since the stored usage, so it must be stored before they are removed.
TEST(QuotaUsage, SurvivesARestartAfterSmallChangesWereCompactedAndRemoved) {
  MemoryStoreDirectory directory;
  std::optional<MemberUnderTest> member(std::in_place, directory);
  member->Apply(QuotaCommand("a/", 9999));
  member->Apply(RecountOn(*member));
  for (int i = 0; i < 5; ++i) ASSERT_TRUE(member->Put("a/1", "v").ok());
  ASSERT_TRUE(member->Compact(member->reader().current_revision().value()).ok());
  ASSERT_EQ(member->database().Defragment(), absl::OkStatus());
  ASSERT_EQ(directory.current().FlushAll(), absl::OkStatus());
  const auto digest = member->database().digest().value;

  member.emplace(directory);
  const PrefixUsage usage = member->database().quotas()->Find("a/")->usage();
  EXPECT_EQ(usage.bytes, 5 * VersionBytes("a/1", "v"));
  EXPECT_EQ(usage.keys, 1);
  EXPECT_EQ(member->database().digest().value, digest);
}

TEST(QuotaUsage, EqualsARecountOnEachMemberThroughCrashesAndSnapshots) { CompareWithRecounts(4); }

TEST(QuotaUsage, EqualsARecountOnEachMemberThroughCrashesAndSnapshotsWithMoreSeeds) {
  CompareWithRecounts(20);
}

}  // namespace
}  // namespace cairn::kv::test
