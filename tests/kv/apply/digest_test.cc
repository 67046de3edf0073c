// The state digest: equal where the states are, whatever they went through, and different where they differ.

#include "kv/store/digest.h"

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/kv/apply/member_under_test.h"

namespace cairn::kv::test {
namespace {

TEST(StateDigest, IsKnownForEachOfTheLastEntriesAndNoOther) {
  MemoryStoreDirectory store_directory;
  MemberUnderTest member(store_directory);
  std::vector<std::uint64_t> digests = {member.database().digest().value};
  for (int i = 0; i < 5; ++i) {
    member.Put("k", "the same");
    digests.push_back(member.database().digest().value);
  }
  for (std::size_t i = 0; i < digests.size(); ++i) {
    EXPECT_EQ(member.database().DigestAt(raft::Index{i}), digests[i]);
  }
  EXPECT_EQ(member.database().DigestAt(raft::Index{6}), std::nullopt);
  DigestRing ring;
  const std::vector<std::uint64_t> many(DigestRing::kSize + 3, 7);
  ring.Append(raft::Index{100 + many.size()}, many);
  EXPECT_EQ(ring.At(raft::Index{103}), std::nullopt);
  EXPECT_EQ(ring.At(raft::Index{104}), 7U);
}

// Each of them changes one thing and nothing else of what a digest could show by accident.
TEST(StateDigest, DiffersWhereTheStatesDo) {
  const auto digest_after = [](const std::function<void(MemberUnderTest&)>& change) {
    MemoryStoreDirectory store_directory;
    MemberUnderTest member(store_directory);
    member.SetTime(ClusterTime{5000});
    member.Grant(1, 60);
    member.Grant(2, 60);
    member.PutWithLease("a", 1);
    change(member);
    EXPECT_EQ(member.applied(), raft::Index{4});
    return member.database().digest().value;
  };
  std::set<std::uint64_t> digests;
  const std::vector<std::function<void(MemberUnderTest&)>> changes = {
      [](MemberUnderTest& member) {
        member.Delete("none");
      },  // Nothing: what the digest left out would equal it.
      [](MemberUnderTest& member) { member.Put("none", ""); },
      [](MemberUnderTest& member) { member.Put("b", "1"); },
      [](MemberUnderTest& member) { member.Put("b", "2"); },
      [](MemberUnderTest& member) { member.Put("c", "1"); },
      [](MemberUnderTest& member) { member.Put("a", ""); },  // Off its lease.
      [](MemberUnderTest& member) { member.PutWithLease("a", 2); },
      [](MemberUnderTest& member) { member.Delete("a"); },
      [](MemberUnderTest& member) { member.Grant(3, 60); },
      [](MemberUnderTest& member) { member.Grant(4, 60); },
      [](MemberUnderTest& member) { member.Grant(4, 61); },
      [](MemberUnderTest& member) { member.Revoke(2); },
      [](MemberUnderTest& member) { member.OpenSession(1, 60); },
      [](MemberUnderTest& member) { member.OpenSession(1, 61); },
      [](MemberUnderTest& member) { member.OpenSession(2, 60); },
      [](MemberUnderTest& member) { member.Compact(1); },
      [](MemberUnderTest& member) { member.Compact(2); },
      [](MemberUnderTest& member) {
        etcdserverpb::AlarmRequest alarm;
        alarm.set_action(etcdserverpb::AlarmRequest::ACTIVATE);
        alarm.set_alarm(etcdserverpb::NOSPACE);
        member.Do<etcdserverpb::AlarmResponse>(CommandKind::kAlarm, alarm);
      },
      [](MemberUnderTest& member) {
        v1::PublishMember self;
        self.set_member_id(1);
        self.set_incarnation(9);
        member.Do<etcdserverpb::PutResponse>(CommandKind::kPublishMember, self);
      },
      [](MemberUnderTest& member) {
        member.SetTime(ClusterTime{6000});
        member.Delete("none");
      },
      [](MemberUnderTest& member) {
        member.SetTime(ClusterTime{6000});
        member.Renew({1});
      }};
  for (const auto& change : changes) digests.insert(digest_after(change));
  EXPECT_EQ(digests.size(), changes.size());
}

}  // namespace
}  // namespace cairn::kv::test
