// Uploads, retention, restores and the reader.
#include <random>

#include "kv/feature/recovery/archive/archive_reader.h"
#include "tests/kv/auth/changes.h"
#include "tests/kv/feature/recovery/archive/archive_fixture.h"

namespace cairn::kv::recovery::archive {
namespace {

void ApplyRandomChange(std::mt19937& random, test::MemberUnderTest& store) {
  const std::string key = fmt::format("k{}", random() % 9);
  const auto lease = static_cast<std::int64_t>(1 + random() % 3);
  switch (random() % 8) {
    case 0:
      store.Delete(key, "z");
      break;
    case 1:
      store.Revoke(lease);
      break;
    case 2:
      store.Grant(lease, static_cast<std::int64_t>(100 + random() % 100));
      break;
    case 3:
    case 4:
      store.PutWithLease(key, lease);
      break;
    default:
      store.Put(key, std::string(random() % 99, 'v'));
  }
}

TEST_F(Archive, RestoresRevisionsThroughFailuresCompactionsAndLeaderChanges) {
  TakeBase(a_, run_);
  std::mt19937 random(1);
  objects_.SetFault([&](const auto&... /*call*/) {
    return random() % 25 == 0 ? absl::UnavailableError("down") : absl::OkStatus();
  });
  std::optional<Uploader> run(Lead(a_));
  std::map<std::int64_t, std::string> states;
  for (int i = 0; i < 400; ++i, ++now_) {
    ApplyRandomChange(random, a_.store);
    const bool new_revision = states.insert_or_assign(a_.revision(), KeysAndLeases(a_.store)).second;
    if (new_revision && i % 5 == 0) a_.CompactPhysically();
    if (i % 7 == 0 && run->Step().ok()) Clean(*run).IgnoreError();
    if (i % 60 == 0) run.emplace(Lead(a_));
  }
  objects_.SetFault(nullptr);
  Step(*run, 2);
  EXPECT_EQ(gaps_, 0);
  EXPECT_FALSE(a_.source.holds_snapshots());
  for (std::int64_t at = a_.revision(); at > 1; at -= 11) ASSERT_EQ(Restored(Revision{at}), states[at]) << at;
}

TEST_F(Archive, ARevisionHasTheRowsThatChangedBeforeTheNext) {
  TakeBase(a_, run_);
  const std::string written = PutAndUpload("1");
  EXPECT_EQ(Restored(Revision{2}), written);
  const std::string earlier = identity_.substr(0, identity_.find(' '));
  a_.store.Grant(5, 100);
  const std::string state = KeysAndLeases(a_.store);
  Step(run_);
  a_.store.Put("k", "2");
  a_.store.Grant(6, 100);
  Step(run_);
  EXPECT_EQ(Restored(Revision{2}), state);
  EXPECT_FALSE(identity_.starts_with(earlier)) << "hosts with different rows must not form one cluster";
}

TEST_F(Archive, ARevisionTakesNoRowsFromADamagedUpload) {
  TakeBase(a_, run_);
  const std::string state = PutAndUpload("1");
  for (int lease = 1; lease < 30; ++lease) a_.store.Grant(lease, 100);
  Step(run_);
  ASSERT_GT(Changes().size(), 3U);
  Damage(Changes().back().name);
  EXPECT_EQ(Restored(Revision{2}), state);
}

TEST_F(Archive, ARevisionSpansManySegments) {
  for (int i = 0; i < 300; ++i) a_.store.Put(fmt::format("k{}", i), "v");
  TakeBase(a_, run_);
  a_.store.Delete("k1", "z");
  Step(run_);
  EXPECT_GT(Changes().size(), 10U);
  EXPECT_EQ(Restored(), KeysAndLeases(a_.store));
}

TEST_F(Archive, AnIdleClusterAddsNoObjectsAndRestoresToATime) {
  TakeBase(a_, run_);
  const std::string without_lease = PutAndUpload("1");
  const WallTime before{now_++};
  a_.store.Grant(5, 100);
  Step(run_);
  const std::size_t objects = objects_.Contents().size();
  Step(run_, 30);
  EXPECT_EQ(objects_.Contents().size(), objects);
  EXPECT_EQ(Restored(std::chrono::milliseconds(60'000)), KeysAndLeases(a_.store));
  EXPECT_EQ(Restored(before), without_lease);
  EXPECT_HAS(Restored(WallTime{now_ + 1}), "does not have the time");
}

TEST_F(Archive, HostsAgreeThoughABaseWasListedBetweenTheirRestores) {
  TakeBase(a_, run_);
  a_.store.Grant(5, 100);
  a_.store.Put("k", "1");
  const pb::Base slow = Write(a_, run_);
  const std::string state = PutAndUpload("2");
  EXPECT_EQ(Restored(Revision{3}), state);
  const std::string first = identity_;
  run_.AddBase(slow);
  const std::string last = PutAndUpload("3");
  EXPECT_EQ(Restored(Revision{3}), state);
  EXPECT_EQ(identity_, first);
  EXPECT_EQ(Restored(), last);
}

TEST_F(Archive, TheLateUploadOfADeposedLeaderIsIgnored) {
  ArchivedMember b(Clock());
  TakeBase(a_, run_);
  for (ArchivedMember* member : {&a_, &b}) member->store.Put("k", "1");
  b.store.Put("k", "2");
  Uploader next = Lead(b);
  Step(next);
  Step(run_);
  EXPECT_EQ(Clean(run_), absl::OkStatus());
  EXPECT_EQ(Restored(), KeysAndLeases(b.store));
}

TEST_F(Archive, AnAbsentMountStartsNoNewHistory) {
  TakeBase(a_, run_);
  const auto contents = objects_.Contents();
  for (const auto& [name, bytes] : contents) ASSERT_TRUE(objects_.Delete(name).ok());
  objects_.SetFault([](std::string_view operation, const std::string& /*name*/) {
    return operation == "write" ? absl::UnavailableError("read-only") : absl::OkStatus();
  });
  Uploader next = Lead(a_);
  EXPECT_FALSE(next.Step().ok());
  objects_.SetFault(nullptr);
  for (const auto& [name, bytes] : contents) ASSERT_TRUE(objects_.Put(name, bytes).ok());
  Step(next);
  EXPECT_EQ(next.stored()->history(), run_.stored()->history());
}

TEST_F(Archive, NothingIsWrittenBelowAnAbsentMount) {
  TakeBase(a_, run_);
  for (const auto& [name, bytes] : objects_.Contents()) ASSERT_TRUE(objects_.Delete(name).ok());
  a_.store.Put("k", "1");
  EXPECT_HAS(run_.Step().ToString(), "not mounted");
  EXPECT_TRUE(objects_.Contents().empty());
  EXPECT_FALSE(run_.is_lost());
  now_ += 30'000;
  EXPECT_TRUE(run_.is_lost());
}

TEST_F(Archive, AMemberWithoutTheKeyWritesNothing) {
  TakeBase(a_, run_);
  const auto contents = objects_.Contents();
  objects_.SetFault([](std::string_view operation, const std::string& /*name*/) {
    return operation == "read" ? absl::FailedPreconditionError("encrypted") : absl::OkStatus();
  });
  EXPECT_HAS(Lead(a_).Step().ToString(), "encrypted");
  EXPECT_EQ(objects_.Contents(), contents);
}

TEST_F(Archive, ACopyWithAShorterRetentionKeepsTheOriginalsPast) {
  TakeBase(a_, run_);
  const std::string state = PutAndUpload("1");
  Uploader copy = Lead(a_, 1);
  a_.store.Put("k", "2");
  TakeBase(a_, copy);
  Step(copy, 5);
  EXPECT_EQ(Clean(copy, 1), absl::OkStatus());
  EXPECT_EQ(Restored(Revision{2}), state);
}

TEST_F(Archive, RetentionContinuesOnAFullDestination) {
  TakeBase(a_, run_);
  const std::string state = PutAndUpload("1");
  TakeBase(a_, run_);
  objects_.SetFault([](std::string_view operation, const std::string& name) {
    return operation == "write" && !name.starts_with(kManifestFolder) ? absl::ResourceExhaustedError("full")
                                                                      : absl::OkStatus();
  });
  a_.store.Put("k", "2");
  for (int i = 0; i < 40; ++i, now_ += 3000) ASSERT_FALSE(run_.Step().ok());
  EXPECT_EQ(Clean(run_), absl::OkStatus());
  EXPECT_EQ(Bases().size(), 1U);
  EXPECT_EQ(Restored(), state);
}

TEST_F(Archive, ARestoredStoreHasNoReplacedVersions) {
  TakeBase(a_, run_);
  std::mt19937 random(1);
  std::string value(20'000, 0);
  for (int i = 0; i < 40; ++i) {
    std::ranges::generate(value, [&] { return static_cast<char>(random()); });
    a_.store.Put("k", value);
  }
  Step(run_);
  EXPECT_EQ(Restored(), KeysAndLeases(a_.store));
  EXPECT_LT(restored_bytes_, 3 * value.size());
}

TEST_F(Archive, AnotherClusterWithTheSameIdStartsItsOwnHistory) {
  TakeBase(a_, run_);
  ArchivedMember b(Clock());
  b.members->members[0].incarnation = raft::Incarnation{8};
  Uploader other = Lead(b);
  TakeBase(b, other);
  EXPECT_HAS(Restored(), "choose one with --archive-history");
}

TEST_F(Archive, ACopyThatHasDivergedStartsItsOwnHistory) {
  TakeBase(a_, run_);
  const std::string original = PutAndUpload("original");
  ArchivedMember b(Clock());
  b.store.Put("k", "copy");
  Uploader copy = Lead(b);
  TakeBase(b, copy);
  EXPECT_EQ(Restored(Revision{2}, &run_), original);
  EXPECT_EQ(Restored(Revision{2}, &copy), KeysAndLeases(b.store));
}

TEST_F(Archive, RetentionKeepsThePastThatACopyShares) {
  TakeBase(a_, run_);
  PutAndUpload("shared");
  ArchivedMember b(Clock());
  b.store.Put("k", "shared");
  b.store.Put("k", "copy");
  Uploader copy = Lead(b);
  Step(copy, 2);
  const std::string original = PutAndUpload("original");
  TakeBase(a_, run_);
  Step(run_, 40);
  EXPECT_EQ(Clean(run_), absl::OkStatus());
  EXPECT_EQ(Histories(), 2U);
  EXPECT_EQ(Restored({}, &run_), original);
  EXPECT_EQ(Restored({}, &copy), KeysAndLeases(b.store));
}

TEST_F(Archive, RecordsAGapAndRestoresBothSides) {
  TakeBase(a_, run_);
  const std::string before = PutAndUpload("1");
  const pb::Base too_early = Write(a_, run_);
  for (const char* value : {"2", "3"}) a_.store.Put("k", value);
  a_.CompactPhysically();
  a_.source.ReleaseOlderThan({});
  run_.AddBase(too_early);
  Step(run_, 40);
  EXPECT_EQ(Clean(run_), absl::OkStatus());
  EXPECT_EQ(gaps_, 1);
  EXPECT_EQ(Restored(), before) << "retention keeps the only base";
  EXPECT_HAS(Restored(Revision{3}), "a gap");
  TakeBase(a_, run_);
  const std::string after = PutAndUpload("4");
  EXPECT_EQ(Restored(), after);
}

TEST_F(Archive, KeysKeepALeaseWhenTheJournalOverflows) {
  ArchivedMember b({.journal_bytes = 0, .now = Clock().now});
  Uploader run = Lead(b);
  TakeBase(b, run);
  for (const int lease : {1, 2}) {
    b.store.Grant(lease, 500);
    b.store.PutWithLease(fmt::format("k{}", lease), lease);
  }
  b.store.Revoke(2);
  Step(run);
  EXPECT_HAS(Restored(Revision{3}), "lease 1 of 500 s [k1]; lease 2 of 60 s [k2]");
  EXPECT_EQ(Restored(), KeysAndLeases(b.store));
}

// The newest upload has revision 2, and a change of the users that the journal has lost.
class UndatedUser : public Archive {
 protected:
  void SetUp() override {
    v1::RaiseClusterVersion raise;
    raise.set_version(kClusterVersionWithAuth);
    b_.store.Apply(EncodeCommand(CommandKind::kRaiseClusterVersion, raise.SerializeAsString()));
    TakeBase(b_, b_run_);
    b_.store.Apply(
        EncodeCommand(CommandKind::kAuthChange, auth::ChangeOf("ADD_USER user:'u'").SerializeAsString()));
    b_.store.Apply(EncodeCommand(CommandKind::kPut, "\n\x01k", WallTime{now_}));
    Step(b_run_);
  }

  // Each reading is later, so an upload ends before the time of its copy of the rows.
  ArchivedMember b_{
      {.journal_bytes = 0, .now = [this] { return WallTime{++now_}; }, .monotonic_ms = Clock().monotonic_ms}};
  Uploader b_run_ = Lead(b_);
};

TEST_F(UndatedUser, AMomentWithinTheUploadIsRejectedAndTheAdvisedOneRestores) {
  EXPECT_HAS(Restored(Revision{1}), "could work again: user u. Restore an earlier time, or --to 2,");
  EXPECT_EQ(Restored(Revision{2}), KeysAndLeases(b_.store));
}

TEST_F(UndatedUser, TheAdvisedMomentRestoresAlsoBeforeAGap) {
  const std::string state = KeysAndLeases(b_.store);
  for (const char* value : {"2", "3"}) b_.store.Put("k", value);
  b_.CompactPhysically();
  b_.source.ReleaseOlderThan({});
  TakeBase(b_, b_run_);
  ASSERT_EQ(gaps_, 1);
  EXPECT_HAS(Restored(Revision{1}), "or --to 2,");
  EXPECT_EQ(Restored(Revision{2}), state);
}

TEST_F(Archive, RetentionKeepsItsWholeSpanInFewObjects) {
  std::map<std::int64_t, std::string> states;
  for (int i = 0; i < 100; ++i) {
    if (i % 20 == 0) TakeBase(a_, run_);
    const std::string state = PutAndUpload(fmt::to_string(i));
    states[now_ - 1] = state;
    if (i % 10 != 9) continue;
    ASSERT_EQ(Clean(run_), absl::OkStatus());
    const auto oldest = states.lower_bound(now_ - 100'000);
    ASSERT_EQ(Restored(WallTime{oldest->first}), oldest->second);
  }
  EXPECT_EQ(Bases().size(), 2U);
  EXPECT_EQ(Changes().size(), 4U);
  clock_error_ = 1'000'000'000;
  Step(run_);
  EXPECT_EQ(Clean(run_), absl::OkStatus());
  EXPECT_EQ(LastSpan(*run_.stored()).bases_size(), 2) << "after a jump of the clock";
}

TEST_F(Archive, ALimitOnTheVersionsOfANameDoesNotStopIt) {
  std::map<std::string, int> versions;
  objects_.SetFault([&](std::string_view operation, const std::string& name) {
    return operation == "commit" && ++versions[name] > 8 ? absl::UnknownError("too many") : absl::OkStatus();
  });
  TakeBase(a_, run_);
  for (int i = 0; i < 60; ++i) {
    a_.store.Put("k", "v");
    ASSERT_TRUE(run_.Step().ok() || run_.Step().ok() || run_.Step().ok());
  }
  EXPECT_EQ(Restored(), KeysAndLeases(a_.store));
}

TEST_F(Archive, ABucketGetsFewRequestsAndIsAtMostFourSecondsBehind) {
  Uploader run = Lead(a_, 100, kBucketPace);
  TakeBase(a_, run);
  int requests = 0;
  objects_.SetFault([&](std::string_view operation, const std::string& /*name*/) {
    if (operation == "write" || operation == "read") ++requests;
    return absl::OkStatus();
  });
  for (const bool busy : {false, true}) {
    requests = 0;
    for (int second = 0; second < 300; ++second, now_ += 1000) {
      if (busy) a_.store.Put("k", "v");
      ASSERT_EQ(run.Step(), absl::OkStatus());
      ASSERT_LT(a_.revision() - EndOf(*run.stored()).revision(), 4);
      ASSERT_LT(now_ - run.archived_at().value_or(0), 4000);
    }
    ASSERT_EQ(Clean(run), absl::OkStatus());
    EXPECT_LE(requests, busy ? 154 : 7);
  }
}

TEST_F(Archive, WhatExpiresDuringAVerificationIsNotMissing) {
  TakeBase(a_, run_);
  PutAndUpload("1");
  TakeBase(a_, run_);
  const pb::Manifest read = *run_.stored();
  Step(run_, 40);
  ASSERT_TRUE(Clean(run_).ok());
  ASSERT_EQ(Bases().size(), 1U);
  EXPECT_TRUE(VerifyHistory(objects_, read, IgnoreProgress)->problems.empty());
}

TEST_F(Archive, AReaderFollowsAMerge) {
  TakeBase(a_, run_);
  for (const char* value : {"1", "2"}) PutAndUpload(value);
  SegmentReader reader(objects_, *run_.stored());
  ASSERT_TRUE(reader.Read(0).ok());
  ASSERT_TRUE(Clean(run_).ok());
  ASSERT_EQ(Changes().size(), 1U);
  EXPECT_EQ(reader.Read(1).status(), absl::OkStatus());
}

TEST_F(Archive, TheReaderRejectsTheHistoryOfAnotherCluster) {
  TakeBase(a_, run_);
  EXPECT_HAS(ArchiveReader::Open(std::move(owned_), {.cluster_id = 2}).status().ToString(),
             "another cluster");
}

TEST_F(Archive, TheReaderReturnsKeysAndChangesOfARange) {
  a_.store.Put("b", "0");
  TakeBase(a_, run_);
  for (const char* key : {"z", "a"}) a_.store.Put(key, "1");
  a_.store.Delete("b");
  Step(run_);
  const auto reader = *ArchiveReader::Open(std::move(owned_), {});
  std::string seen;
  const auto note = [&](const KeyValueView& kv, const auto&... /*stamp*/) {
    seen += fmt::format("{}={}@{} ", kv.key, kv.value, kv.mod);
    return absl::OkStatus();
  };
  const KeyRange range = KeyRange::FromRequest("a", "c");
  EXPECT_EQ(reader->ForEachKey(range, Revision{4}, note), absl::OkStatus());
  EXPECT_EQ(std::exchange(seen, {}), "a=1@4 b=0@2 ");
  EXPECT_EQ(reader->ForEachChange(range, reader->first_revision(), reader->last_revision(), note),
            absl::OkStatus());
  EXPECT_EQ(seen, "a=1@4 b=@5 ");
}

}  // namespace
}  // namespace cairn::kv::recovery::archive
