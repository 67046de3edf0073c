// From a time to a revision, with wrong clocks.
#include "kv/store/stamps/clock_majority.h"
#include "kv/store/stamps/resolve_time.h"
#include "raft/base/rng.h"
#include "tests/kv/feature/recovery/archive/archive_fixture.h"

namespace cairn::kv::recovery::archive {
namespace {

TEST_F(Archive, ATimeMeansTheSameRevisionAsInTheClusterThoughTheLeadersClockIsOff) {
  TakeBase(a_, run_);
  for (const std::int64_t error : {-5000, 5000}) {
    clock_error_ = error;
    Step(run_, 10);
    const std::int64_t first = now_;
    for (int i = 0; i < 10; ++i, Step(run_)) StampedPut();
    const std::int64_t last = now_;
    Step(run_, 10);
    for (std::int64_t time = first; time < last; time += 500)
      ASSERT_EQ(RevisionAt(time).value_or(0),
                ResolveMoment(a_.store.reader(), WallTime{time}, WallTime{now_})->value());
  }
}

TEST_F(Archive, AClockThatWasAheadLeavesLaterTimesUsable) {
  TakeBase(a_, run_);
  clock_error_ = 600'000;
  StampedPut(clock_error_);
  Step(run_);
  clock_error_ = 0;
  for (int i = 0; i < 5; ++i, Step(run_)) StampedPut();
  const std::int64_t moment = now_ - 1000;
  StampedPut();
  Step(run_);
  EXPECT_EQ(RevisionAt(moment).value_or(0), 7);
}

TEST_F(Archive, AnExpiredTimeIsNotFoundInABaseFromASlowClock) {
  TakeBase(a_, run_);
  Step(run_, 30);
  const std::int64_t expired = now_ - 30'000;
  clock_error_ = -600'000;
  PutAndUpload("mistake");
  TakeBase(a_, run_);
  clock_error_ = 0;
  Uploader next = Lead(a_);
  Step(next, 40);
  ASSERT_EQ(Clean(next), absl::OkStatus());
  ASSERT_EQ(Bases().size(), 1U);
  EXPECT_FALSE(RevisionAt(expired).ok());
}

TEST_F(Archive, AChangeFromASlowClockMakesTheTimesBeforeItAmbiguous) {
  TakeBase(a_, run_);
  StampedPut();
  Step(run_, 100);
  StampedPut(-200'000);
  Step(run_);
  EXPECT_HAS(RevisionAt(now_ - 100'000).status().ToString(),
             "a clock was wrong: it can mean revisions 2 to 3");
}

TEST_F(Archive, AChangeWithoutATimeIsPlacedOnlyBetweenTwoUploads) {
  TakeBase(a_, run_);
  PutAndUpload("1");
  EXPECT_EQ(RevisionAt(now_ - 4000).value_or(0), 1);
  EXPECT_HAS(RevisionAt(now_ - 1000).status().ToString(), "no reliable time: it can mean revisions 1 to 2");
  EXPECT_EQ(RevisionAt(now_ - 1).value_or(0), 2);
}

TEST_F(Archive, ADisputedClockPlacesNoChange) {
  TakeBase(a_, run_);
  PutAndUpload("good");
  Step(run_, 30);
  const std::int64_t before = now_ - 30'000;  // Earlier than any reading of the slow clock.
  disputed_ = true;
  clock_error_ = -10'000;
  Uploader slow = Lead(a_);
  Step(slow, 30);
  const std::int64_t moment = now_++;
  a_.store.Put("k", "mistake");
  Step(slow, 30);
  EXPECT_HAS(RevisionAt(moment).status().ToString(), "a clock was wrong: it can mean revisions 2 to 3");
  disputed_ = false;
  clock_error_ = 0;
  Step(slow, 30);
  EXPECT_FALSE(RevisionAt(moment).ok());
  EXPECT_EQ(RevisionAt(before).value_or(0), 2);
  EXPECT_EQ(RevisionAt(now_ - 3000).value_or(0), 3);
}

TEST(ClockMajority, CorrectsOnlyAClockThatMostOthersContradict) {
  EXPECT_EQ(CorrectionToMajority({}), 0);
  EXPECT_EQ(CorrectionToMajority({{-20'000, -20'000}, {5, 7}}), 0);
  EXPECT_EQ(CorrectionToMajority({{19'000, 25'000}, {20'000, 20'002}}), 20'001);
  EXPECT_EQ(CorrectionToMajority({{20'000, 20'000}}), std::nullopt);
  EXPECT_EQ(CorrectionToMajority({{20'000, 20'000}, {-9000, -9000}}), std::nullopt);
}

TEST(ClockMajority, NoDelayAndNoWrongMinorityMovesARightClock) {
  Rng rng(1);
  const auto below = [&rng](std::uint64_t limit) { return static_cast<std::int64_t>(rng.Below(limit)); };
  for (int round = 0; round < 10'000; ++round) {
    std::vector<ClockLead> peers(rng.Below(7));
    for (std::size_t i = 0; i < peers.size(); ++i) {
      const std::int64_t lead = i < peers.size() / 2 ? below(200'000) - 100'000 : below(2000) - 1000;
      peers[i] = {.min_ms = lead - below(5000), .max_ms = lead + below(5000)};
    }
    ASSERT_EQ(CorrectionToMajority(peers), 0) << round;
  }
}

}  // namespace
}  // namespace cairn::kv::recovery::archive
