#include "kv/watch/quiet_ranges.h"

#include "cairn/quiet_ranges.pb.h"
#include "tests/kv/watch/watch_test_base.h"

namespace cairn::kv {
namespace {

struct WithQuietRanges {
  QuietRanges quiet;
};

class QuietWatch : protected WithQuietRanges, public WatchTest {
 protected:
  QuietWatch() : WatchTest({.quiet_ranges = &quiet}) {}

  void WriteElsewhereAndCompact() {
    store.Put("busy", "1");
    store.Compact(store.Put("busy", "2"));
  }

  bool Resumes(const WatchSpec& spec) {
    TestClient other(*hub);
    other.Created(spec);
    const auto response = other.Take();
    return !response || !response->canceled();
  }
};

TEST_F(QuietWatch, ResumesFromACompactedRevisionAndGetsTheLaterEvents) {
  client.Created({.key = "quiet"});
  store.Put("quiet", "1");
  client.TakeAll();
  WriteElsewhereAndCompact();
  EXPECT_FALSE(client.Take());
  client.Close();
  store.Put("quiet", "2");

  TestClient resumed(*hub);
  resumed.Created({.key = "quiet", .start_revision = 3});
  EXPECT_THAT(resumed.TakeAll(), ElementsAre("5: PUT quiet=2"));
}

TEST_F(QuietWatch, IsCancelledIfItMayMissAnEvent) {
  client.Created({.key = "quiet", .no_delete = true});
  store.Put("quiet", "1");
  store.Delete("quiet");
  client.TakeAll();
  WriteElsewhereAndCompact();
  EXPECT_TRUE(Resumes({.key = "quiet", .start_revision = 3, .no_delete = true}));
  EXPECT_FALSE(Resumes({.key = "quiet", .start_revision = 2, .no_delete = true}));
  EXPECT_FALSE(Resumes({.key = "quiet", .start_revision = 3}));
  EXPECT_FALSE(Resumes({.key = "quiet", .range_end = "r", .start_revision = 3, .no_delete = true}));
  client.Close();
  WriteElsewhereAndCompact();
  EXPECT_FALSE(Resumes({.key = "quiet", .start_revision = 3, .no_delete = true}));
}

TEST_F(QuietWatch, TheRevisionOfItsCreationCountsOnlyIfItLeftTheRangeAlone) {
  store.Put("a", "1");
  client.Created({.key = "a"});
  client.Created({.key = "b"});
  WriteElsewhereAndCompact();
  EXPECT_FALSE(Resumes({.key = "a", .start_revision = 2}));
  EXPECT_TRUE(Resumes({.key = "a", .start_revision = 3}));
  EXPECT_TRUE(Resumes({.key = "b", .start_revision = 2}));
}

TEST(QuietRanges, JoinsOnlySpansWithoutARevisionBetweenThem) {
  const KeyRange range = KeyRange::FromPrefix("p");
  QuietRanges quiet;
  quiet.Add({.range = range}, Revision{5}, Revision{7});
  quiet.Add({.range = range}, Revision{8}, Revision{9});
  quiet.Add({.range = range}, Revision{1}, Revision{3});
  EXPECT_EQ(quiet.QuietThrough({.range = range}, Revision{5}), Revision{9});
  EXPECT_EQ(quiet.QuietThrough({.range = range}, Revision{3}), std::nullopt);
  quiet.Add({.range = range}, Revision{11}, Revision{12});
  EXPECT_EQ(quiet.QuietThrough({.range = range}, Revision{9}), std::nullopt);
  EXPECT_EQ(quiet.QuietThrough({.range = range}, Revision{11}), Revision{12});
}

TEST(QuietRanges, ItsListIsBoundedAndGivesAnotherMemberTheSameRecords) {
  QuietRanges quiet;
  for (int i = 0; i < 20'000; ++i) {
    quiet.Add({.range = KeyRange::FromPrefix(std::to_string(i) + "/some/long/prefix/"), .puts = false},
              Revision{INT64_MAX - 1}, Revision{INT64_MAX});
  }
  v1::QuietRangeList list;
  quiet.AppendTo(list);
  EXPECT_LE(list.ByteSizeLong(), QuietRanges::kMaxBytes);
  EXPECT_GT(list.ranges_size(), 8000);

  QuietRanges peer;
  peer.Merge(list);
  v1::QuietRangeList copy;
  peer.AppendTo(copy);
  EXPECT_EQ(copy.SerializeAsString(), list.SerializeAsString());
  EXPECT_EQ(peer.versions().own, 0U);
}

}  // namespace
}  // namespace cairn::kv
