#include "kv/telemetry/trace/tracer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cairn/traced_entries.pb.h"
#include "kv/telemetry/trace/span_pipeline.h"

namespace cairn::kv::trace {
namespace {

using raft::EntryTimeline;
using raft::Index;
using std::chrono::milliseconds;
using std::chrono::minutes;
using ::testing::ElementsAre;

Time At(int ms) { return Time(milliseconds(ms)); }

TEST(Traceparent, FollowsTheW3cRules) {
  const std::string trace = "0123456789abcdeffedcba9876543210";
  const std::string ids = "-" + trace + "-00000000000000f1-";
  const Context context = ParseTraceparent("00" + ids + "03").value();
  EXPECT_EQ(context.TraceId(), trace);
  EXPECT_EQ(context.span, 0xf1U);
  EXPECT_TRUE(context.sampled);
  EXPECT_FALSE(ParseTraceparent("01" + ids + "02-more").value().sampled);
  for (const std::string& bad :
       {"ff" + ids + "01", "00" + ids + "01-more", "01" + ids + "011", "00" + ids + "0A", "00" + ids + "1",
        "00-" + trace + "-0000000000000000-01", "00-" + std::string(32, '0') + "-00000000000000f1-01"}) {
    EXPECT_FALSE(ParseTraceparent(bad)) << bad;
  }
}

TEST(Timeline, ForgetsOverwrittenAndOldEntries) {
  EntryTimeline timeline;
  timeline.Record(EntryTimeline::kAppended, Index{1}, Index{5}, At(1));
  timeline.Record(EntryTimeline::kAppended, Index{6}, Index{9}, At(2));
  timeline.Record(EntryTimeline::kAppended, Index{4}, Index{4}, At(3));
  for (std::uint64_t i = 2; i < EntryTimeline::kMaxBatches; ++i)
    timeline.Record(EntryTimeline::kAppended, Index{10 * i}, Index{10 * i}, At(4));
  EXPECT_EQ(timeline.Find(EntryTimeline::kAppended, Index{3}), At(1));
  EXPECT_EQ(timeline.Find(EntryTimeline::kAppended, Index{4}), At(3));
  EXPECT_FALSE(timeline.Find(EntryTimeline::kAppended, Index{6}));
  timeline.Record(EntryTimeline::kAppended, Index{1'000'000}, Index{1'000'000}, At(5));
  EXPECT_FALSE(timeline.Find(EntryTimeline::kAppended, Index{3}));
}

TEST(SlowLog, KeepsTheSlowestUntilTheyExpire) {
  SlowLog log;
  const auto add = [&log](Time now, int ms) {
    log.Add(now, milliseconds(ms), [ms] {
      SlowLog::Record record;
      record.set_total_micros(ms);
      return record;
    });
  };
  for (int i = 0; i < 100; ++i) add(At(1), 1000 + i * 37 % 100);
  add(At(1) + minutes(5), 7);
  const auto listed = log.Slowest(At(1) + minutes(10));
  ASSERT_EQ(listed.size(), SlowLog::kListed);
  EXPECT_EQ(listed.front().total_micros(), 1099);
  EXPECT_EQ(listed.back().total_micros(), 1080);
  EXPECT_EQ(log.Slowest(At(1) + minutes(11)).at(0).total_micros(), 7);
  const auto unreported = log.TakeUnreported();
  EXPECT_EQ(unreported.count, 101U);
  EXPECT_EQ(unreported.slowest.total_micros(), 1099);
  EXPECT_EQ(log.TakeUnreported().count, 0U);
}

TEST(PeerNotifier, RejectsOtherClustersAndSkipsInvalidEntries) {
  v1::TraceEntriesRequest request;
  request.set_cluster(7);
  request.add_entries()->set_index(1);
  EXPECT_TRUE(PeerNotifier::Decode(request.SerializeAsString(), raft::ClusterId{7}).value().empty());
  EXPECT_FALSE(PeerNotifier::Decode(request.SerializeAsString(), raft::ClusterId{8}).ok());
  EXPECT_FALSE(PeerNotifier::Decode("\xff", raft::ClusterId{7}).ok());
}

class TracerTest : public ::testing::Test {
 protected:
  // `stages` are in the order of EntryTimeline::Stage.
  TracedRequest Write(const std::vector<int>& stages, int ended) {
    for (std::size_t i = 0; i < stages.size(); ++i)
      replica_.timeline.Record(static_cast<EntryTimeline::Stage>(i), Index{1}, Index{1}, At(stages[i]));
    return {.ended = At(ended), .progress = {.proposed = true, .index = Index{1}}};
  }
  std::vector<std::int64_t> Parts(const TracedRequest& request) const {
    const Breakdown parts = BreakdownOf(request, replica_.timeline);
    const milliseconds ms(1);
    return {parts.queue / ms, parts.fsync / ms, parts.quorum / ms,
            parts.apply / ms, parts.read / ms,  parts.other / ms};
  }
  bool IsSlow(const TracedRequest& request) {
    tracer_.Record(request, [] { return std::string(); });
    return tracer_.slow_log().TakeUnreported().count > 0;
  }

  raft::ReplicaMetrics replica_;
  const TracedMember member_{replica_, raft::ClusterId{1}, "", nullptr, nullptr, nullptr};
  Tracer tracer_{{}, member_};
};

TEST_F(TracerTest, StagesAddUpToTheDuration) {
  EXPECT_THAT(Parts(Write({}, 31)), ElementsAre(0, 0, 0, 0, 0, 31));
  EXPECT_THAT(Parts(Write({1, 2, 3, 7, 8}, 31)), ElementsAre(1, 2, 4, 24, 0, 0));
  EXPECT_THAT(Parts(Write({1, 2, 3, 7, 8, 15}, 31)), ElementsAre(1, 2, 4, 8, 0, 16));
  EXPECT_THAT(Parts(Write({1, 2, 99, 7, 8, 15}, 31)), ElementsAre(1, 6, 0, 8, 0, 16));
  EXPECT_THAT(Parts({.ended = At(7), .progress = {.confirmed = At(1), .resumed = At(3)}, .reads_keys = true}),
              ElementsAre(2, 0, 1, 0, 4, 0));
}

TEST_F(TracerTest, AWriteThatTimesOutNamesTheStageWhereTheLogWaits) {
  const auto timed_out = [&](const std::vector<int>& stages, int began = 0) {
    TracedRequest request = Write(stages, 31);
    request.began = At(began);
    request.progress.index.reset();
    return Parts(request);
  };
  EXPECT_THAT(timed_out({}), ElementsAre(31, 0, 0, 0, 0, 0));
  EXPECT_THAT(timed_out({1}), ElementsAre(1, 30, 0, 0, 0, 0));
  EXPECT_THAT(timed_out({1, 2, 3}), ElementsAre(1, 2, 28, 0, 0, 0));
  EXPECT_THAT(timed_out({1, 2, 3}, 2), ElementsAre(29, 0, 0, 0, 0, 0));
  EXPECT_THAT(timed_out({1, 2, 3, 7}), ElementsAre(1, 2, 4, 24, 0, 0));
  EXPECT_THAT(timed_out({1, 2, 3, 7, 8, 15}), ElementsAre(0, 0, 0, 0, 0, 31));
}

TEST_F(TracerTest, EitherThresholdMakesARequestSlow) {
  EXPECT_FALSE(IsSlow(Write({1, 2, 3, 4, 200, 299}, 299)));
  EXPECT_TRUE(IsSlow(Write({1, 2, 3, 4, 200, 299}, 300)));
  EXPECT_TRUE(IsSlow(Write({1, 2, 3, 4, 5, 105}, 105)));
  EXPECT_TRUE(IsSlow({.ended = At(100), .reads_keys = true}));
  EXPECT_FALSE(IsSlow({.ended = At(9000), .may_be_slow = false}));
}

TEST_F(TracerTest, ACaptureEndsWhenItIsFull) {
  EXPECT_EQ(tracer_.Capture([&] { return !IsSlow({}); }).size(), Tracer::kMaxCapturedSpans);
  EXPECT_FALSE(tracer_.Wants(milliseconds(1)));
}

TEST_F(TracerTest, TheExportQueueIsBounded) {
  const TraceOptions options{.collector = "unix:" + ::testing::TempDir() + "never-dialled"};
  SpanCounts counts;
  OtlpExporter exporter(options, member_, counts);
  for (std::size_t i = 0; i < OtlpExporter::kMaxQueued + 5; ++i) exporter.Add({});
  EXPECT_EQ(counts.dropped, 5U);
}

}  // namespace
}  // namespace cairn::kv::trace
