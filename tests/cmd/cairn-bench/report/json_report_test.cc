#include "cmd/cairn-bench/report/json_report.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>

#include "cmd/cairn-bench/report/text_report.h"

namespace cairn::bench {
namespace {

using std::chrono::microseconds;
using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// Latencies of 1 to 10,000 us, all in the first of four seconds; then an error.
Measurement TenThousand() {
  Measurement measurement;
  measurement.options = {.clients = 8, .channels = 2, .threads = 1};
  for (int i = 1; i <= 10'000; ++i)
    measurement.stats.RecordSuccess(seconds(0), microseconds(i), /*found=*/true);
  measurement.stats.RecordFailure(seconds(3), seconds(0), "no leader");
  measurement.total = measurement.stats.Total();
  measurement.seconds = 4;
  measurement.cpu_seconds = 0.1;
  measurement.servers = {{.process = 17, .name = "cairnd", .cpu_seconds = 0.2, .peak_bytes = 5 << 20}};
  return measurement;
}

TEST(JsonReport, HasEachPercentile) {
  const nlohmann::ordered_json json = JsonReport(TenThousand());
  const auto expect = [&json](const char* name, double micros) {
    EXPECT_NEAR(json.at(name).get<double>(), micros, micros * 0.016) << name;
  };
  expect("p50_us", 5000);
  expect("p90_us", 9000);
  expect("p99_us", 9900);
  expect("p99.9_us", 9990);
  expect("p99.99_us", 9999);
  EXPECT_EQ(json.at("max_us"), 10'000);
  EXPECT_EQ(json.at("permilles_us").size(), 1000U);
  EXPECT_EQ(json.at("permilles_us").at(499), json.at("p50_us"));
  EXPECT_EQ(json.at("permilles_us").at(989), json.at("p99_us"));
}

TEST(JsonReport, HasRatesUsageAndTheSeries) {
  const nlohmann::ordered_json json = JsonReport(TenThousand());
  EXPECT_EQ(json.at("per_second"), 2500);
  EXPECT_EQ(json.at("client_cpu_us_per_op"), 10);
  EXPECT_EQ(json.at("servers").at(0).at("cpu_us_per_op"), 20);
  ASSERT_EQ(json.at("series").size(), 4U);
  EXPECT_EQ(json.at("series").at(0).at("operations"), 10'000);
  EXPECT_EQ(json.at("series").at(3).at("errors"), 1);
  EXPECT_EQ(json.at("error_texts").at("no leader"), 1);
}

TEST(JsonReport, LeavesLateResponsesOutOfTheRate) {
  Measurement measurement = TenThousand();
  for (int i = 0; i < 4; ++i) measurement.stats.RecordLate();
  EXPECT_EQ(JsonReport(measurement).at("per_second"), 2499);
}

TEST(TextReport, MatchesTheJsonReport) {
  const std::string text = TextReport(TenThousand());
  EXPECT_THAT(text, HasSubstr("put: 8 clients on 2 channels, 1 thread;"));
  EXPECT_THAT(text, HasSubstr("p99.99"));
  EXPECT_THAT(text, HasSubstr("Error, 1 of them: no leader"));
  EXPECT_THAT(text, HasSubstr("cairnd (17)"));
}

TEST(Warnings, FlagMisleadingResults) {
  Measurement measurement = TenThousand();
  EXPECT_THAT(WarningsOf(measurement), IsEmpty());
  measurement.busiest_thread = 0.95;
  EXPECT_THAT(WarningsOf(measurement), ElementsAre(HasSubstr("for more than 90 % of the time")));
  measurement.busiest_thread = 0;
  measurement.options.rate = 5000;
  EXPECT_THAT(WarningsOf(measurement), ElementsAre(HasSubstr("the rate was not reached: 2500 of 5000")));
  measurement.options.rate = 2500;
  measurement.stats.RecordSuccess(seconds(0), microseconds(1), /*found=*/false);
  EXPECT_THAT(WarningsOf(measurement), ElementsAre(HasSubstr("write the keys first")));
}

}  // namespace
}  // namespace cairn::bench
