#include <gtest/gtest.h>

#include "kv/feature/etcd/takeover/change_feed.h"
#include "tests/kv/feature/etcd/takeover/following_member.h"

namespace cairn::kv::test {
namespace {

class WatchEvents : public testing::Test {
 protected:
  void SetUp() override { f.AdvanceTo(FollowPhase::kFollowing); }

  // A put of 100 KB for each element.
  etcdserverpb::WatchResponse Response(std::initializer_list<std::int64_t> revisions) {
    etcdserverpb::WatchResponse response;
    for (const std::int64_t revision : revisions) {
      mvccpb::KeyValue& kv = *response.add_events()->mutable_kv();
      kv.set_key(fmt::format("k{}", keys++));
      kv.set_value(std::string(100'000, 'v'));
      kv.set_create_revision(revision);
      kv.set_mod_revision(revision);
      kv.set_version(1);
    }
    return response;
  }
  etcdserverpb::WatchResponse Fragment(std::initializer_list<std::int64_t> revisions) {
    etcdserverpb::WatchResponse response = Response(revisions);
    response.set_fragment(true);
    return response;
  }

  FollowingMember f;
  etcd::takeover::ChangeBatcher batcher{f.local, 0};
  int keys = 0;
};

TEST_F(WatchEvents, WholeRevisionsAreAppliedBeforeTheLastFragment) {
  ASSERT_EQ(batcher.AddEvents(Fragment({2})), absl::OkStatus());
  for (std::int64_t revision = 2; revision < 20; ++revision) {
    ASSERT_EQ(batcher.AddEvents(Fragment({revision, revision + 1})), absl::OkStatus());
    ASSERT_EQ(batcher.AddEvents({}), absl::OkStatus());
    EXPECT_TRUE(batcher.awaits_fragment());
    const std::int64_t applied = f.local.revision().value();
    EXPECT_GE(applied, revision - 2);
    EXPECT_EQ(f.member.reader().sizes().keys, static_cast<std::uint64_t>(2 * (applied - 1)));
  }
  ASSERT_EQ(batcher.AddEvents(Response({20})), absl::OkStatus());
  ASSERT_EQ(batcher.Flush(batcher.complete()), absl::OkStatus());
  EXPECT_EQ(f.member.reader().sizes().keys, 38U);
}

TEST_F(WatchEvents, OneRevisionIsBounded) {
  constexpr std::size_t kLimit = 250'000;
  ASSERT_EQ(batcher.AddEvents(Fragment({1, 1, 1, 2, 2, 3, 3}), kLimit), absl::OkStatus());
  EXPECT_TRUE(absl::IsOutOfRange(batcher.AddEvents(Fragment({3}), kLimit)));
  EXPECT_LT(f.local.revision(), Revision{3});
}

TEST_F(WatchEvents, ARepeatedResponseIsIgnored) {
  for (int i = 0; i < 2; ++i) ASSERT_EQ(batcher.AddEvents(Response({2})), absl::OkStatus());
  ASSERT_EQ(batcher.Flush(batcher.complete()), absl::OkStatus());
  EXPECT_EQ(f.member.reader().sizes().keys, 1U);
}

TEST_F(WatchEvents, AGapIsAnError) { EXPECT_TRUE(absl::IsOutOfRange(batcher.AddEvents(Response({2, 4})))); }

TEST_F(WatchEvents, DisorderIsAnError) {
  EXPECT_TRUE(absl::IsOutOfRange(batcher.AddEvents(Response({2, 3, 2}))));
}

}  // namespace
}  // namespace cairn::kv::test
