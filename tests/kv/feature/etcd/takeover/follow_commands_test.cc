#include <gtest/gtest.h>

#include "kv/feature/etcd/takeover/change_feed.h"
#include "kv/model/errors.h"
#include "tests/kv/feature/etcd/takeover/following_member.h"

namespace cairn::kv::test {
namespace {

absl::Status CopyPut(etcd::takeover::ChangeBatcher& batcher, std::int64_t revision,
                     std::string_view value = "v") {
  CAIRN_RETURN_IF_ERROR(batcher.Add({.key = "k",
                                     .value = value,
                                     .create = Revision{2},
                                     .mod = Revision{revision},
                                     .version = revision - 1}));
  CAIRN_RETURN_IF_ERROR(batcher.Flush(Revision{revision}));
  return batcher.Drain();
}

absl::Status CopyLeaseSeven(FollowingMember& f, std::int64_t remaining, std::uint64_t version) {
  v1::SourceLeases command;
  command.set_state_version(version);
  v1::SourceLeases::Lease& lease = *command.add_leases();
  lease.set_id(7);
  lease.set_ttl(60);
  lease.set_remaining(remaining);
  return f.local.Propose(CommandKind::kSourceLeases, command.SerializeAsString());
}

TEST(FollowCommands, EachPhaseAcceptsWritesFromExactlyOneSide) {
  using enum FollowPhase;
  for (const FollowPhase phase : {kNone, kFollowing, kVerifying, kFencing, kFinishing, kComplete}) {
    FollowingMember f;
    f.AdvanceTo(phase);
    etcd::takeover::ChangeBatcher batcher(f.local, 0);
    const bool from_etcd = phase == kFollowing || phase == kVerifying || phase == kFencing;
    EXPECT_EQ(CopyPut(batcher, 2).ok(), from_etcd);
    EXPECT_EQ(f.member.Put("own", "v").ok(), !from_etcd);
    EXPECT_EQ(f.member.Delete("k").ok(), !from_etcd);
    EXPECT_EQ(f.member.Grant(1, 60).ok(), !from_etcd);
  }
}

TEST(FollowCommands, AFormerLeaderCannotFinishAnAbortedCutover) {
  FollowingMember f;
  f.AdvanceTo(FollowPhase::kFencing);
  const FollowState stale = f.local.state();
  ASSERT_TRUE(f.Enter(FollowPhase::kUnfencing).ok());
  EXPECT_EQ(f.Enter(FollowPhase::kFinishing), errors::FollowConflict());
  ASSERT_TRUE(f.Enter(FollowPhase::kFollowing).ok());
  f.AdvanceTo(FollowPhase::kFencing);
  EXPECT_EQ(f.local.Enter(FollowPhase::kFinishing, stale), errors::FollowConflict());
}

TEST(FollowCommands, TheTakeoverNeedsEtcdsLastRevisionAndIsFinal) {
  FollowingMember f;
  f.AdvanceTo(FollowPhase::kFencing);
  FollowState state = f.local.state();
  state.final_revision = Revision{2};
  EXPECT_EQ(f.local.Enter(FollowPhase::kFinishing, state), errors::FollowConflict());
  etcd::takeover::ChangeBatcher batcher(f.local, 0);
  ASSERT_TRUE(CopyPut(batcher, 2).ok());
  EXPECT_TRUE(f.local.Enter(FollowPhase::kFinishing, state).ok());
  for (const FollowPhase phase : {FollowPhase::kLoading, FollowPhase::kFollowing, FollowPhase::kUnfencing})
    EXPECT_EQ(f.Enter(phase), errors::FollowConflict());
}

TEST(FollowCommands, AStoreWithItsOwnKeysDoesNotFollow) {
  FollowingMember f;
  f.member.Put("own", "v");
  EXPECT_EQ(f.Enter(FollowPhase::kLoading), errors::FollowerNotEmpty());
}

TEST(FollowCommands, RepeatedAndSkippedRevisionsAreRejected) {
  FollowingMember f;
  f.AdvanceTo(FollowPhase::kFollowing);
  etcd::takeover::ChangeBatcher leader(f.local, 0);
  etcd::takeover::ChangeBatcher former_leader(f.local, 0);
  ASSERT_TRUE(CopyPut(leader, 2).ok());
  EXPECT_EQ(CopyPut(former_leader, 2), errors::FollowConflict());
  EXPECT_TRUE(absl::IsInvalidArgument(CopyPut(leader, 4)));
  EXPECT_EQ(f.local.revision(), Revision{2});
}

TEST(FollowCommands, ARevisionInSeveralEntriesIsAtomic) {
  FollowingMember f;
  f.AdvanceTo(FollowPhase::kFollowing);
  f.proposals_left = 4;
  etcd::takeover::ChangeBatcher interrupted(f.local, 0);
  EXPECT_FALSE(CopyPut(interrupted, 2, std::string(3 << 20, 'a')).ok());
  EXPECT_EQ(f.local.revision(), kFirstRevision);
  f.proposals_left = 100;
  etcd::takeover::ChangeBatcher next(f.local, 0);
  const std::string value(1 << 20, 'b');
  ASSERT_TRUE(CopyPut(next, 2, value).ok());
  EXPECT_TRUE(f.member.Get("k").body.kvs(0).value() == value);
}

TEST(FollowCommands, ALeaseExpiresOnlyAfterItsRemainingTimeWasCopied) {
  FollowingMember f;
  f.member.SetTime(ClusterTime{1000});
  f.AdvanceTo(FollowPhase::kFollowing);
  const std::uint64_t following = f.local.state().version;
  ASSERT_TRUE(CopyLeaseSeven(f, 1, following).ok());
  f.member.SetTime(ClusterTime{100'000});
  f.AdvanceTo(FollowPhase::kFinishing);
  f.member.Expire({7});
  EXPECT_EQ(CopyLeaseSeven(f, 50, following), errors::FollowConflict());
  ASSERT_TRUE(CopyLeaseSeven(f, 20, f.local.state().version).ok());
  ASSERT_TRUE(CopyLeaseSeven(f, 5, f.local.state().version).ok());
  f.AdvanceTo(FollowPhase::kComplete);
  EXPECT_EQ(LeasesOf(f.member), "7: 60 s until 120000, 19 left, []");
  f.member.SetTime(ClusterTime{130'000});
  f.member.Expire({7});
  EXPECT_EQ(LeasesOf(f.member), "");
}

TEST(FollowCommands, ALeaseRevokedAfterTheTakeoverStaysRevoked) {
  FollowingMember f;
  f.AdvanceTo(FollowPhase::kFollowing);
  ASSERT_TRUE(CopyLeaseSeven(f, 30, f.local.state().version).ok());
  f.AdvanceTo(FollowPhase::kFinishing);
  ASSERT_TRUE(f.member.Revoke(7).ok());
  ASSERT_TRUE(CopyLeaseSeven(f, 30, f.local.state().version).ok());
  EXPECT_EQ(LeasesOf(f.member), "");
}

}  // namespace
}  // namespace cairn::kv::test
