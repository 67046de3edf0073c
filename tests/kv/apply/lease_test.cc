// Leases in the replicated state: what entries do to them, and to the keys attached to them.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "kv/apply/validate.h"
#include "kv/model/errors.h"
#include "raft/base/join_text.h"
#include "tests/kv/apply/member_under_test.h"

namespace cairn::kv::test {
namespace {

class Leases : public testing::Test {
 protected:
  // The keys of the lease, or "none" if it is not there.
  std::string KeysOf(std::int64_t id) {
    const auto found = member_.reader().FindLease(LeaseId{id}, Reader::LeaseKeys::kAll, {});
    if (!found.ok()) return std::string(found.status().message());
    if (!found->has_value()) return "none";
    return fmt::format("[{}]", JoinText((*found)->keys, " "));
  }
  std::int64_t Remaining(std::int64_t id) {
    const auto found = member_.reader().FindLease(LeaseId{id}, Reader::LeaseKeys::kNone, {});
    return found.ok() && found->has_value() ? (*found)->remaining_ttl : -1;
  }
  Revision revision() { return member_.reader().current_revision(); }

  MemoryStoreDirectory store_directory_;
  MemberUnderTest member_{store_directory_};
};

TEST_F(Leases, AreGrantedOnceWithTheirTtl) {
  member_.SetTime(ClusterTime{1000});
  const auto granted = member_.Grant(7, 60);
  EXPECT_TRUE(granted.ok());
  EXPECT_EQ(granted.body.id(), 7);
  EXPECT_EQ(granted.body.ttl(), 60);
  EXPECT_EQ(granted.revision, Revision{1}) << "no key was changed";
  EXPECT_EQ(member_.Grant(7, 5).status, errors::LeaseExists());
  EXPECT_TRUE(member_.Grant(-7, 5).ok()) << "a client may choose a negative id";
  EXPECT_EQ(LeasesOf(member_), "-7: 5 s until 6000, 4 left, []; 7: 60 s until 61000, 59 left, []");
}

TEST_F(Leases, AnExcessiveTtlIsRejected) {
  EXPECT_EQ(member_.Grant(7, kMaxLeaseTtlSeconds + 1).status, errors::LeaseTtlTooLarge());
  EXPECT_TRUE(member_.Grant(7, kMaxLeaseTtlSeconds).ok());
  EXPECT_EQ(Remaining(7), kMaxLeaseTtlSeconds - 1);
}

TEST_F(Leases, AMissingIdOrTtlIsRejectedAndNotFatal) {
  EXPECT_EQ(member_.Grant(0, 5).status.code(), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(member_.Grant(7, 0).status.code(), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(member_.Apply(EncodeCommand(CommandKind::kLeaseRenew, "\xff"))->status.code(),
            absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(member_.Apply(EncodeCommand(CommandKind::kLeaseExpire, "\xff"))->status.code(),
            absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(member_.Revoke(0).status, errors::LeaseNotFound());
}

TEST_F(Leases, HoldTheKeysWhoseLastPutNamedThem) {
  member_.Grant(1, 60);
  member_.Grant(2, 60);
  EXPECT_TRUE(member_.PutWithLease("b", 1).ok());
  EXPECT_TRUE(member_.PutWithLease("a", 1).ok());
  EXPECT_TRUE(member_.PutWithLease("a", 1).ok());
  EXPECT_EQ(KeysOf(1), "[a b]");
  member_.PutWithLease("a", 2);
  EXPECT_EQ(KeysOf(1), "[b]");
  EXPECT_EQ(KeysOf(2), "[a]") << "a put with another lease moves the key";
  member_.Put("a", "1");
  EXPECT_EQ(KeysOf(2), "[]") << "a put without lease detaches the key";
  member_.Delete("b");
  EXPECT_EQ(KeysOf(1), "[]") << "a deleted key leaves its lease";
  member_.PutWithLease("b", 2);
  etcdserverpb::PutRequest keep;
  keep.set_key("b");
  keep.set_value("x");
  keep.set_ignore_lease(true);
  member_.Put(keep);
  EXPECT_EQ(KeysOf(2), "[b]");
  EXPECT_EQ(member_.Get("b").body.kvs(0).lease(), 2);
}

TEST_F(Leases, OfATransactionAreAttachedAndDetachedInItsOrder) {
  member_.Grant(1, 60);
  member_.PutWithLease("a", 1);
  etcdserverpb::TxnRequest txn;
  txn.add_success()->mutable_request_delete_range()->set_key("a");
  auto& put = *txn.add_success()->mutable_request_txn()->add_success()->mutable_request_put();
  put.set_key("b");
  put.set_lease(1);
  ASSERT_TRUE(member_.Txn(txn).ok());
  EXPECT_EQ(KeysOf(1), "[b]");
}

TEST_F(Leases, RevocationDeletesKeysInOneRevision) {
  member_.Grant(1, 60);
  for (const char* key : {"c", "a", "b"}) member_.PutWithLease(key, 1);
  member_.Put("d", "stays");
  const Revision before = revision();
  const auto revoked = member_.Revoke(1);
  EXPECT_TRUE(revoked.ok());
  EXPECT_EQ(revoked.revision, Next(before));
  EXPECT_EQ(Keys(member_.Range(All()).body), "d");
  EXPECT_EQ(KeysOf(1), "none");
  EXPECT_EQ(member_.Revoke(1).status, errors::LeaseNotFound());
  const auto history = member_.reader().ReadHistory({.main = Next(before), .sub = 0}, nullptr,
                                                    {.revisions = 9, .bytes = 1 << 20});
  ASSERT_EQ(history->revisions.size(), 1U);
  std::string order;
  for (const Event& event : history->revisions[0]->events) order += event.key;
  EXPECT_EQ(order, "abc");
}

TEST_F(Leases, RevocationKeepsDetachedKeys) {
  member_.Grant(1, 60);
  member_.Grant(2, 60);
  for (const char* key : {"a", "b", "c"}) member_.PutWithLease(key, 1);
  member_.Put("a", "without a lease");
  member_.PutWithLease("b", 2);
  EXPECT_TRUE(member_.Revoke(1).ok());
  EXPECT_EQ(Keys(member_.Range(All()).body), "a b");
}

TEST_F(Leases, WithoutKeysEndWithoutARevision) {
  member_.Grant(1, 1);
  member_.Grant(2, 1);
  EXPECT_EQ(member_.Revoke(1).revision, Revision{1});
  member_.SetTime(ClusterTime{10'000});
  EXPECT_EQ(member_.Expire({2}).revision, Revision{1});
  EXPECT_EQ(LeasesOf(member_), "");
}

TEST_F(Leases, ThatWereAttachedInTheSameBatchAreRevokedWithTheirKeys) {
  std::vector<raft::ApplyItem> items(3);
  const auto command = [](CommandKind kind, const google::protobuf::Message& request) {
    return EncodeCommand(kind, request.SerializeAsString());
  };
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_id(1);
  grant.set_ttl(9);
  etcdserverpb::PutRequest put;
  put.set_key("a");
  put.set_lease(1);
  etcdserverpb::LeaseRevokeRequest revoke;
  revoke.set_id(1);
  items[0].entry = member_.NextEntry(raft::EntryKind::kCommand, command(CommandKind::kLeaseGrant, grant));
  items[1].entry = member_.NextEntry(raft::EntryKind::kCommand, command(CommandKind::kPut, put));
  items[2].entry = member_.NextEntry(raft::EntryKind::kCommand, command(CommandKind::kLeaseRevoke, revoke));
  for (std::size_t i = 1; i < items.size(); ++i) {
    items[i].entry.id.index = Next(items[i - 1].entry.id.index);
    items[i].entry.time = items[0].entry.time;
  }
  ASSERT_TRUE(member_.machine().Apply(items).ok());
  EXPECT_EQ(Keys(member_.Range(All()).body), "");
  EXPECT_EQ(revision(), Revision{3});
}

TEST_F(Leases, AreRenewedFromTheTimeOfTheEntryOn) {
  member_.SetTime(ClusterTime{1000});
  member_.Grant(1, 10);
  member_.Grant(2, 20);
  member_.SetTime(ClusterTime{9000});
  const auto renewed = member_.Renew({1, 5, 2});
  EXPECT_THAT(renewed.body.ttls(), testing::ElementsAre(10, 0, 20));
  EXPECT_EQ(renewed.revision, Revision{1});
  EXPECT_EQ(LeasesOf(member_), "1: 10 s until 19000, 9 left, []; 2: 20 s until 29000, 19 left, []");
}

// R104: what ends a lease is an entry, and its time.
TEST_F(Leases, DoNotExpireBeforeTheirDeadline) {
  member_.SetTime(ClusterTime{1000});
  member_.Grant(1, 10);
  member_.PutWithLease("a", 1);
  member_.SetTime(ClusterTime{10'999});
  member_.Expire({1});
  EXPECT_EQ(KeysOf(1), "[a]");
  EXPECT_EQ(Remaining(1), 0);
  member_.SetTime(ClusterTime{11'000});
  member_.Expire({1});
  EXPECT_EQ(KeysOf(1), "none");
  EXPECT_EQ(member_.Get("a").body.count(), 0);
}

// R105: the end was proposed by who did not know of the renewal.
TEST_F(Leases, ARenewalOverridesAProposedExpiry) {
  member_.SetTime(ClusterTime{1000});
  member_.Grant(1, 10);
  member_.SetTime(ClusterTime{12'000});
  member_.Renew({1});
  member_.Expire({1});
  EXPECT_EQ(KeysOf(1), "[]");
  member_.SetTime(ClusterTime{22'000});
  member_.Expire({1});
  EXPECT_EQ(KeysOf(1), "none");
}

TEST_F(Leases, EachExpiryHasItsOwnRevision) {
  for (std::int64_t id = 1; id <= 3; ++id) {
    member_.Grant(id, 1);
    if (id != 2) member_.PutWithLease(fmt::format("k{}", id), id);
  }
  member_.PutWithLease("another", 3);
  const Revision before = revision();
  member_.SetTime(ClusterTime{60'000});
  const auto expired = member_.Expire({3, 2, 1, 1, 8});
  EXPECT_EQ(expired.revision, Revision{before.value() + 2});
  EXPECT_EQ(LeasesOf(member_), "");
  const auto history = member_.reader().ReadHistory({.main = Next(before), .sub = 0}, nullptr,
                                                    {.revisions = 9, .bytes = 1 << 20});
  ASSERT_EQ(history->revisions.size(), 2U);
  EXPECT_EQ(history->revisions[0]->events.size(), 2U);
  EXPECT_EQ(history->revisions[1]->events[0].key, "k1");
  EXPECT_EQ(member_.reader().sizes().keys, 0U);
}

TEST_F(Leases, ManyExpireWithoutTheKeysOfLeasesBetweenThem) {
  // Adjacent IDs, which share a cursor; then descending ones, and ones that change their sign.
  for (const auto& [first, step] : {std::pair{1001, 2}, {3001, -2}, {-101, 2}}) {
    std::size_t kept = member_.reader().sizes().keys;
    std::vector<std::int64_t> ending;
    for (std::int64_t i = 0; i < 180; ++i) {
      const std::int64_t id = first + i * step;
      const std::size_t keys = i % 31 == 0 ? 20 : static_cast<std::size_t>(i % 3);
      member_.Grant(id, 1);
      for (std::size_t key = 0; key < keys; ++key) member_.PutWithLease(fmt::format("{}/{}", id, key), id);
      if (i % 2 == 0) {
        ending.push_back(id);
      } else {
        kept += keys;
      }
    }
    const Revision before = revision();
    member_.SetTime(ClusterTime{static_cast<std::uint64_t>(before.value()) * 1000});
    EXPECT_EQ(member_.Expire(ending).revision, Revision{before.value() + 61});  // One for each with keys.
    EXPECT_EQ(member_.reader().sizes().keys, kept);
  }
}

TEST_F(Leases, AreCounted) {
  for (std::int64_t id = 1; id <= 3; ++id) member_.Grant(id, 1);
  member_.Grant(1, 1);
  member_.Renew({1, 2, 9});
  member_.Revoke(3);
  member_.Revoke(3);
  member_.SetTime(ClusterTime{60'000});
  member_.Expire({2, 9});
  const LeaseCounts& counts = member_.database().lease_counts();
  EXPECT_EQ(counts.granted, 3U);
  EXPECT_EQ(counts.renewed, 2U);
  EXPECT_EQ(counts.revoked, 2U);
  EXPECT_EQ(counts.expired, 1U);
  EXPECT_EQ(member_.reader().sizes().leases, 1U);
}

TEST_F(Leases, ExpiryBeyondTheBudgetWaitsForTheNextEntry) {
  const std::string large(100 << 10, 'k');
  for (std::int64_t id = 1; id <= 4; ++id) {
    member_.Grant(id, 1);
    member_.PutWithLease(large + fmt::to_string(id), id);
  }
  member_.SetTime(ClusterTime{60'000});
  member_.Expire({1, 2, 3, 4});
  EXPECT_EQ(member_.reader().Leases(), (std::vector{LeaseId{3}, LeaseId{4}}));
  member_.Expire({3, 4});
  EXPECT_EQ(LeasesOf(member_), "");
}

TEST_F(Leases, WithTooManyKeysAreReadableWithoutKeys) {
  member_.Grant(1, 60);
  member_.PutWithLease("a", 1);
  const auto found = member_.reader().FindLease(LeaseId{1}, Reader::LeaseKeys::kAll, {.max_bytes = 1});
  EXPECT_TRUE(absl::IsResourceExhausted(found.status())) << found.status();
  EXPECT_TRUE(member_.reader().FindLease(LeaseId{1}, Reader::LeaseKeys::kNone, {.max_bytes = 1}).ok());
}

TEST_F(Leases, ACancelledReadStopsScanningKeys) {
  member_.Grant(1, 60);
  member_.PutWithLease("a", 1);
  const std::atomic<bool> gone{true};
  const auto found = member_.reader().FindLease(LeaseId{1}, Reader::LeaseKeys::kAll, {.cancelled = &gone});
  EXPECT_EQ(found.status(), errors::WouldBlock());
}

TEST_F(Leases, AndTheirKeysOutliveARestart) {
  member_.SetTime(ClusterTime{1000});
  member_.Grant(1, 10);
  member_.Grant(-5, 99);
  member_.PutWithLease(std::string("a\0\xff", 3), 1);
  const std::string before = LeasesOf(member_);
  ASSERT_TRUE(member_.database().Close().ok());
  MemberUnderTest again(store_directory_);
  EXPECT_EQ(LeasesOf(again), before);
}

// R69 and R110.
TEST_F(Leases, AreReplacedByASnapshot) {
  member_.SetTime(ClusterTime{1000});
  member_.Grant(1, 10);
  member_.PutWithLease("a", 1);
  ASSERT_TRUE(member_.database().Close().ok());
  auto source = member_.machine().OpenSnapshot();
  ASSERT_TRUE(source.ok()) << source.status();

  MemoryStoreDirectory other_directory;
  MemberUnderTest other(other_directory);
  other.Grant(2, 10);
  auto sink = other.machine().ReceiveSnapshot((*source)->meta(), (*source)->manifest());
  ASSERT_TRUE(sink.ok()) << sink.status();
  for (std::size_t file = 0; file < (*source)->files().size(); ++file) {
    std::string bytes;
    ASSERT_TRUE((*source)->Read(file, 0, (*source)->files()[file].size, bytes).ok());
    ASSERT_TRUE((*sink)->Write({.file = file, .offset = 0}, bytes).ok());
  }
  ASSERT_TRUE((*sink)->Finish().ok());
  ASSERT_TRUE(other.machine().Install(*std::move(sink)).ok());
  EXPECT_EQ(LeasesOf(other), "1: 10 s until 11000, 9 left, [a]");
}

}  // namespace
}  // namespace cairn::kv::test
