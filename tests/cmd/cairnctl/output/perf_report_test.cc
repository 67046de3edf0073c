#include "cmd/cairnctl/output/perf_report.h"

#include <gtest/gtest.h>

#include "cmd/cairnctl/commands/diagnose/pacer.h"

namespace cairn::ctl {
namespace {

constexpr PerfLoad kLoad{.writes_per_second = 10, .clients = 2};

TEST(PerfReport, KnowsEtcdctlsLoadsByBothNames) {
  EXPECT_EQ(FindPerfLoad("s")->writes_per_second, 150);
  EXPECT_EQ(FindPerfLoad("medium")->clients, 200);
  EXPECT_EQ(FindPerfLoad("l")->writes_per_second, 8000);
  EXPECT_EQ(FindPerfLoad("xLarge")->clients, 1000);
  EXPECT_FALSE(FindPerfLoad("huge").has_value());
}

TEST(PerfReport, PassesAFastSteadyRun) {
  const PerfVerdict verdict =
      EvaluatePerf(kLoad, {.seconds = {0.25, 0.25, 0.25, 0.25}, .errors = {}, .total_seconds = 0.4});
  EXPECT_TRUE(verdict.passed);
  EXPECT_EQ(verdict.text,
            "PASS: Throughput is 11 writes/s\nPASS: Slowest request took 0.250000s\n"
            "PASS: Stddev is 0.000000s\nPASS\n");
}

TEST(PerfReport, FailsASlowOrUnsteadyRun) {
  const PerfVerdict verdict = EvaluatePerf(kLoad, {.seconds = {0.5, 1.0}, .errors = {}, .total_seconds = 1});
  EXPECT_FALSE(verdict.passed);
  EXPECT_EQ(verdict.text,
            "FAIL: Throughput too low: 3 writes/s\nSlowest request took too long: 1.000000s\n"
            "Stddev too high: 0.250000s\nFAIL\n");
}

TEST(PerfReport, FailsWithAnyErrorAndEvenWithoutASingleWrite) {
  const PerfVerdict verdict =
      EvaluatePerf(kLoad, {.seconds = {}, .errors = {{"b", 1}, {"a", 2}}, .total_seconds = 1});
  EXPECT_FALSE(verdict.passed);
  EXPECT_EQ(verdict.text.substr(0, verdict.text.find("FAIL: Throughput")),
            "FAIL: too many errors\nFAIL: ERROR(a) -> 2\nFAIL: ERROR(b) -> 1\n");
}

TEST(PerfReport, FailsAtNinetyPercentOfTheTargetRate) {
  PerfResult result{.seconds = std::vector<double>(9, 0.01), .errors = {}, .total_seconds = 1};
  EXPECT_FALSE(EvaluatePerf(kLoad, result).passed);
  result.seconds.push_back(0.01);
  EXPECT_TRUE(EvaluatePerf(kLoad, result).passed);
}

TEST(Pacer, KeepsItsRateAndDropsMissedSlots) {
  const Pacer::Time start{std::chrono::seconds(100)};
  const auto at = [&](int milliseconds) { return start + std::chrono::milliseconds(milliseconds); };
  Pacer pacer(10, start, at(1000));
  EXPECT_EQ(pacer.Next(start), at(0));
  EXPECT_EQ(pacer.Next(start), at(100));
  EXPECT_EQ(pacer.Next(start), at(200));
  EXPECT_EQ(pacer.Next(at(650)), at(650)) << "300 to 600 are gone";
  EXPECT_EQ(pacer.Next(at(650)), at(750));
  EXPECT_EQ(pacer.Next(at(950)), at(950));
  EXPECT_EQ(pacer.Next(at(950)), std::nullopt);
}

}  // namespace
}  // namespace cairn::ctl
