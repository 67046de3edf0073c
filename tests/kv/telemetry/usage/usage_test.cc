#include <gtest/gtest.h>

#include <map>
#include <string>

#include "kv/telemetry/usage/load_meter.h"
#include "kv/telemetry/usage/size_table.h"

namespace cairn::kv::usage {
namespace {

LoadMeter::Time AtSecond(int second) { return LoadMeter::Time(std::chrono::seconds(second)); }

TEST(KeyPrefix, NamesKubernetesResources) {
  EXPECT_EQ(PrefixOf("/registry/pods/default/web"), "/registry/pods/");
  EXPECT_EQ(PrefixOf("/registry/services/endpoints/default/web"), "/registry/services/endpoints/");
  EXPECT_EQ(PrefixOf("/registry/cilium.io/ciliumnodes/a"), "/registry/cilium.io/ciliumnodes/");
  EXPECT_EQ(PrefixOf("/registry/pods/a.b/c/d", 0, 3), "/registry/pods/a.b/");
}

TEST(KeyPrefix, CountsLevelsBelowThePrefix) {
  EXPECT_EQ(PrefixOf("a/b/c/d", 1, 1), "a/b/");
  EXPECT_EQ(PrefixOf("a/b/c/d", 2, 1), "a/b/");
  EXPECT_EQ(PrefixOf("a/b"), "a/");
  EXPECT_EQ(PrefixOf("a/b", 2, 1), "a/b");
  EXPECT_EQ(PrefixOf("a/", 2, 1), "a/");
  EXPECT_EQ(PrefixOf(""), "");
  EXPECT_EQ(PrefixOf(std::string(1000, 'k').append("/")).size(), 256);
}

TEST(HeavyHitters, FindsALateHeavyNameAmongManyLightOnes) {
  HeavyHitters sketch;
  for (int i = 0; i < 100'000; ++i) {
    sketch.Add(std::to_string(i), {.requests = 1});
    if (i >= 50'000 && i % 50 == 0) sketch.Add(std::string(200, 'h'), {.requests = 1});
  }
  std::map<std::string, std::uint64_t> requests;
  for (const auto& [load, name] : sketch.Entries()) requests[std::string(name.view())] = load.requests;
  EXPECT_EQ(requests.size(), 256);
  const std::uint64_t heavy = requests[std::string(ShortName::kMaxBytes, 'h')];
  EXPECT_GE(heavy, 950);
  EXPECT_LE(heavy, 1000);
}

TEST(LoadMeter, AddsUpShardsAndPeriods) {
  LoadMeter meter;
  meter.NewShard(AtSecond(0)).Add({"ann", "[::1]:1", "a/"}, {.requests = 8, .watch_lag = 7}, AtSecond(1));
  meter.NewShard(AtSecond(0)).Add({"ann", "[::1]:2", ""}, {.requests = 72, .watch_lag = 3}, AtSecond(6));
  const cairn::v1::LoadReport report = meter.Report(AtSecond(8));
  ASSERT_EQ(report.clients_size(), 1);
  EXPECT_EQ(report.clients(0).name(), "[::1]");
  EXPECT_EQ(report.clients(0).requests(), 10);
  EXPECT_EQ(report.clients(0).watch_lag(), 7);
  ASSERT_EQ(report.connections_size(), 2);
  EXPECT_EQ(report.connections(0).name(), "[::1]:2");
  EXPECT_EQ(report.prefixes_size(), 1);
}

TEST(LoadMeter, ForgetsOldPeriodsAndBoundsItsReport) {
  LoadMeter meter;
  LoadMeter::Shard& shard = meter.NewShard(AtSecond(0));
  for (int i = 0; i < 1000; ++i) shard.Add({std::to_string(i), "h:1", ""}, {.requests = 1}, AtSecond(1));
  EXPECT_EQ(meter.Report(AtSecond(9)).users_size(), kMaxLoadRows);
  EXPECT_EQ(meter.Report(AtSecond(10)).users_size(), 0);
  shard.Add({"new", "h:1", ""}, {.requests = 6}, AtSecond(11));
  EXPECT_EQ(meter.Report(AtSecond(11)).users_size(), 1);
  EXPECT_EQ(meter.Report(AtSecond(11)).total().requests(), 1);
}

TEST(SizeTable, KeepsTheLargestAndTheTotalWhenFull) {
  SizeTable table(10);
  for (int i = 0; i < 100; ++i) {
    cairn::v1::PrefixSize size;
    size.set_prefix(std::to_string(i));
    size.set_live_bytes(1);
    size.set_history_bytes(i == 42 ? 5 : 0);
    table.Add(size);
    EXPECT_EQ(table.Largest(0).approximate(), i >= 10);
  }
  const cairn::v1::SizeReport report = table.Largest(100);
  EXPECT_LE(report.largest_size(), 10);
  EXPECT_EQ(report.largest(0).prefix(), "42");
  EXPECT_EQ(BytesOf(report.total()), 105);
}

}  // namespace
}  // namespace cairn::kv::usage
