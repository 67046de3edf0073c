#include "cmd/cairn-bench/compare/compare_report.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include "cmd/cairn-bench/compare/load_driver.h"

namespace cairn::bench {
namespace {

using ::testing::Contains;
using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::EndsWith;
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

// The figures of the first load, each as "label: cairn, etcd, ratio".
std::vector<std::string> FirstFigures(const BenchComparison& comparison) {
  const nlohmann::ordered_json data = CompareData(comparison);
  std::vector<std::string> rows;
  for (const nlohmann::ordered_json& row : data.at("loads").at(0).at("figures")) {
    const auto field = [&row](const char* key) { return row.at(key).get<std::string>(); };
    rows.push_back(
        fmt::format("{}: {}, {}, {}", field("label"), field("cairn"), field("etcd"), field("ratio")));
  }
  return rows;
}

TEST(CompareReport, HasEachServersMedianAndTheRangeOfRatios) {
  BenchComparison comparison = Puts();
  comparison.measurements[{BenchTarget::kEtcd, ComparedLoad::kPut}][1] = Second(110, 4);
  const std::vector<std::string> rows = FirstFigures(comparison);
  EXPECT_THAT(rows, Contains("throughput, three nodes: 525/s, 155/s, 3.75 (2.50 to 5.00)"));
  EXPECT_THAT(rows, Contains("server CPU, three nodes: 50.0 µs, 50.0 µs, 1.00 (1.00 to 1.00)"));
}

TEST(CompareReport, HasNoRatioUnlessBothServersHaveTheSameRounds) {
  BenchComparison comparison = Puts();
  comparison.measurements[{BenchTarget::kEtcd, ComparedLoad::kPut}].pop_back();
  EXPECT_THAT(FirstFigures(comparison), Contains("throughput, three nodes: 525/s, 200/s, –"));
  comparison.measurements.erase(BenchComparison::Key(BenchTarget::kEtcd, ComparedLoad::kPut));
  EXPECT_THAT(FirstFigures(comparison), Contains("throughput, three nodes: 525/s, –, –"));
}

// Etcd was to do 200 a second, and did 100: its requests waited longer and longer.
TEST(CompareReport, HasNoRatioToAnOverloadedEtcd) {
  BenchComparison comparison;
  comparison.measurements[{BenchTarget::kCairn, ComparedLoad::kPutLowRate}] = {Second(200, 7),
                                                                               Second(200, 7)};
  comparison.measurements[{BenchTarget::kEtcd, ComparedLoad::kPutLowRate}] = {Second(100, 500),
                                                                              Second(200, 14)};
  for (auto& [key, rounds] : comparison.measurements) {
    for (Measurement& measurement : rounds) measurement.options = {.clients = 8, .rate = 200};
  }
  const std::vector<std::string> rows = FirstFigures(comparison);
  EXPECT_EQ(rows.size(), 4U);
  EXPECT_THAT(rows, Each(EndsWith(", –")));
  EXPECT_THAT(ComparisonWarnings(comparison), Contains(HasSubstr("its latency is not compared")));
}

TEST(CompareReport, TimedEventHasAFigureButNoCurve) {
  BenchComparison comparison;
  const Clock::duration time = std::chrono::milliseconds(80);
  comparison.measurements[{BenchTarget::kCairnSingle, ComparedLoad::kFirstPage}] = {
      MeasurementOf({&time, 1})};
  EXPECT_THAT(FirstFigures(comparison), ElementsAre(HasSubstr("p50, one node: ")));
  EXPECT_TRUE(CompareData(comparison).at("loads").at(0).at("runs").empty());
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
  const nlohmann::ordered_json data = CompareData(Puts());
  const std::string text = CompareText(data);
  EXPECT_THAT(text, HasSubstr("Puts, 256 clients\n  throughput, three nodes"));
  EXPECT_THAT(text, HasSubstr("2.50 (2.50 to 2.50)"));
  ASSERT_EQ(data.at("loads").size(), 1U);
  EXPECT_EQ(data.at("loads").at(0).at("runs").at(0).at("name"), "cairn, three nodes");
}

}  // namespace
}  // namespace cairn::bench
