// From a time to a revision, with wrong clocks.
#include "kv/store/stamps/resolve_time.h"
#include "tests/kv/recovery/archive/archive_fixture.h"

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

}  // namespace
}  // namespace cairn::kv::recovery::archive
