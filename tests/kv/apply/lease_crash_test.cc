// The end of a lease with more keys than fit in one batch, and what a crash in the middle of it leaves.

#include <gtest/gtest.h>

#include <string>

#include "tests/kv/apply/member_under_test.h"

namespace cairn::kv::test {
namespace {

constexpr int kKeys = 90;

DatabaseOptions SplitOften() {
  DatabaseOptions options = SmallOptions();
  options.batch_bytes = 256;
  options.store.key_index_bytes = 1;
  return options;
}

std::string Key(int i) { return fmt::format("k{:02}", i); }

// One lease with keys that were put with it, moved to it and taken from it, and another that ends with it.
void Fill(MemberUnderTest& member) {
  member.SetTime(ClusterTime{1000});
  member.Grant(1, 1);
  member.Grant(2, 1);
  for (int i = 0; i < kKeys; ++i) member.PutWithLease(Key(i), i % 3 == 0 ? 2 : 1);
  for (int i = 0; i < kKeys; i += 5) member.PutWithLease(Key(i), 1);
  for (int i = 0; i < kKeys; i += 7) member.Put(Key(i), "free");
  member.SetTime(ClusterTime{5000});
}

std::string KeysAndLeasesOf(MemberUnderTest& member) {
  const auto hash = member.reader().HashKv(Revision{0});
  return fmt::format("hash {} at {} keys {} {} leases {}", hash->hash, hash->hashed,
                     member.reader().sizes().keys, Keys(member.Range(All()).body), LeasesOf(member));
}

// Crashes after every write of `request`, and applies it again.
template <typename Request>
void CrashEverywhere(Request&& request) {
  MemoryStoreDirectory whole_directory;
  MemberUnderTest whole(whole_directory);
  Fill(whole);
  const raft::Index filled = whole.applied();
  const std::string before = KeysAndLeasesOf(whole);
  request(whole);
  const std::string after = KeysAndLeasesOf(whole);

  std::uint64_t made = 2;
  int in_the_middle = 0;
  for (std::uint64_t writes = 1; writes < made; ++writes) {
    SCOPED_TRACE(fmt::format("flushed after write {}", writes));
    MemoryStoreDirectory store_directory;
    {
      MemberUnderTest member(store_directory, SplitOften());
      Fill(member);
      const std::uint64_t start = store_directory.current().writes();
      store_directory.current().FlushAfterWrite(start + writes);
      request(member);
      made = store_directory.current().writes() - start;
    }
    MemberUnderTest member(store_directory, SplitOften());
    member.SetTime(ClusterTime{5000});
    if (member.applied() != filled) {  // What came after its last batch was the index alone.
      EXPECT_EQ(KeysAndLeasesOf(member), after);
      continue;
    }
    ++in_the_middle;
    EXPECT_EQ(KeysAndLeasesOf(member), before);
    request(member);
    EXPECT_EQ(KeysAndLeasesOf(member), after);
  }
  EXPECT_GE(in_the_middle, 5) << "it was hardly split";
}

TEST(LeaseCrash, InARevocationLosesNoKeyOfTheLease) {
  CrashEverywhere([](MemberUnderTest& member) { member.Revoke(1); });
}

TEST(LeaseCrash, InAnExpiryLosesNoKeyOfTheLeases) {
  CrashEverywhere([](MemberUnderTest& member) { member.Expire({1, 2}); });
}

// A key that changes its lease several times in a request that never was.
TEST(LeaseCrash, InATransactionLeavesEveryKeyWithTheLeaseItHad) {
  CrashEverywhere([](MemberUnderTest& member) {
    etcdserverpb::TxnRequest txn;
    for (int i = 0; i < kKeys; ++i) {
      auto& put = *txn.add_success()->mutable_request_txn()->add_success()->mutable_request_put();
      put.set_key(Key(i));
      put.set_lease(i % 2 + 1);
    }
    // A sibling may delete what another has put.
    auto& deletion = *txn.add_success()->mutable_request_txn()->add_success()->mutable_request_delete_range();
    deletion.set_key(Key(0));
    deletion.set_range_end(Key(kKeys / 2));
    EXPECT_TRUE(member.Txn(txn).ok());
  });
}

}  // namespace
}  // namespace cairn::kv::test
