#include "cmd/cairn-bench/compare/goals.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <string>

#include "cmd/cairn-bench/compare/compare_report.h"

namespace cairn::bench {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// A second in which so many requests took so long, and each cost the servers 50 us.
Measurement Second(int requests, int millis) {
  Measurement measurement;
  for (int i = 0; i < requests; ++i) {
    measurement.stats.RecordSuccess(std::chrono::seconds(0), std::chrono::milliseconds(millis),
                                    /*found=*/true);
  }
  measurement.total = measurement.stats.Total();
  measurement.seconds = 1;
  measurement.servers = {{.process = 17, .name = "server", .cpu_seconds = requests * 50e-6}};
  return measurement;
}

// Two rounds of puts: cairn is 2.5 times as fast as etcd.
BenchComparison Puts() {
  BenchComparison comparison;
  comparison.measurements[{BenchTarget::kCairn, ComparedLoad::kPut}] = {Second(500, 2), Second(550, 2)};
  comparison.measurements[{BenchTarget::kEtcd, ComparedLoad::kPut}] = {Second(200, 4), Second(220, 4)};
  return comparison;
}

const GoalResult* Find(const std::vector<GoalResult>& results, std::string_view name) {
  const auto found = std::ranges::find(results, name, [](const GoalResult& each) { return each.goal->name; });
  return found == results.end() ? nullptr : &*found;
}

TEST(Goals, AreEvaluatedOnlyWhenBothSidesWereMeasured) {
  const std::vector<GoalResult> results = EvaluateGoals(Puts());
  ASSERT_EQ(results.size(), 2U);
  const GoalResult* rate = Find(results, "puts, three nodes ÷ etcd");
  ASSERT_NE(rate, nullptr);
  EXPECT_DOUBLE_EQ(rate->ratio.median, 2.5);
  EXPECT_EQ(rate->ours, 525);
  EXPECT_TRUE(rate->reached);
}

// As much CPU for each put as etcd, where half was the goal.
TEST(Goals, SupportLowerIsBetter) {
  const std::vector<GoalResult> results = EvaluateGoals(Puts());
  const GoalResult* cpu = Find(results, "server CPU per put ÷ etcd");
  ASSERT_NE(cpu, nullptr);
  EXPECT_DOUBLE_EQ(cpu->ratio.median, 1);
  EXPECT_FALSE(cpu->reached);
}

TEST(Goals, AbsoluteGoalNeedsNoBaseline) {
  BenchComparison comparison;
  comparison.measurements[{BenchTarget::kCairn, ComparedLoad::kPutPaced}] = {Second(100, 7)};
  const std::vector<GoalResult> results = EvaluateGoals(comparison);
  ASSERT_EQ(results.size(), 1U);
  EXPECT_NEAR(results[0].ratio.median, 7, 0.1);
  EXPECT_TRUE(results[0].reached);
}

// Etcd was to do 200 a second, and did 100: its requests waited longer and longer.
TEST(Goals, SkipLatencyOfAnOverloadedBaseline) {
  BenchComparison comparison;
  comparison.measurements[{BenchTarget::kCairn, ComparedLoad::kPutPaced}] = {Second(200, 7), Second(200, 7)};
  comparison.measurements[{BenchTarget::kEtcd, ComparedLoad::kPutPaced}] = {Second(100, 500),
                                                                            Second(200, 14)};
  for (auto& [key, rounds] : comparison.measurements) {
    for (Measurement& measurement : rounds) measurement.options = {.clients = 8, .rate = 200};
  }
  const std::vector<GoalResult> results = EvaluateGoals(comparison);
  ASSERT_EQ(results.size(), 1U);
  EXPECT_EQ(results[0].goal->theirs, std::nullopt);
  EXPECT_THAT(ComparisonWarnings(comparison), Contains(HasSubstr("its latency is not compared")));
}

// What is to be high is aimed at from below. The other way round, a bad figure would be a success.
TEST(Goals, AimIsStricterThanThreshold) {
  for (const Goal& goal : Goals()) {
    if (goal.metric == Metric::kRate) {
      EXPECT_GT(goal.aim, goal.threshold) << goal.name;
    } else {
      EXPECT_LT(goal.aim, goal.threshold) << goal.name;
    }
  }
}

TEST(ComparisonWarnings, ReportNoiseAndInMemoryData) {
  BenchComparison comparison = Puts();
  EXPECT_THAT(ComparisonWarnings(comparison), IsEmpty());
  comparison.external_cpu = 0.4;
  EXPECT_THAT(ComparisonWarnings(comparison), ElementsAre(HasSubstr("up to 40 % of its CPU")));
  comparison.external_cpu = 0;
  comparison.measurements[{BenchTarget::kEtcd, ComparedLoad::kPut}][1] = Second(400, 4);
  EXPECT_THAT(ComparisonWarnings(comparison), ElementsAre(HasSubstr("rounds differ by up to 67 %")));
  comparison = Puts();
  comparison.in_memory = true;
  EXPECT_THAT(ComparisonWarnings(comparison), ElementsAre(HasSubstr("--data")));
}

TEST(CompareReport, ContainsTheMeasurements) {
  const std::string text = CompareText(Puts());
  EXPECT_THAT(text, HasSubstr("puts, three nodes ÷ etcd"));
  EXPECT_THAT(text, HasSubstr("2.50 to 2.50"));
  const nlohmann::ordered_json data = CompareData(Puts());
  EXPECT_EQ(data.at("goals").size(), 2U);
  ASSERT_EQ(data.at("loads").size(), 1U);
  EXPECT_EQ(data.at("loads").at(0).at("runs").at(0).at("name"), "cairn, three nodes");
}

}  // namespace
}  // namespace cairn::bench
