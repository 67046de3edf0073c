#include "cmd/cairn-bench/echo/echo_server.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "cmd/cairn-bench/load/measure.h"

namespace cairn::bench {
namespace {

TEST(EchoServer, ServesMoreClientsThanPostedCalls) {
  const auto server = EchoServer::Start({.threads = 2});
  ASSERT_TRUE(server.ok()) << server.status();
  ProgressLine progress("");
  for (const char* operation : {"put", "get"}) {
    LoadOptions options{.operation = operation, .clients = 300, .channels = 4, .total = 2000, .warm_up = {}};
    options.endpoints = *kv::client::ParseEndpoints(fmt::format("127.0.0.1:{}", (*server)->port()));
    const auto measurement = Measure(options, progress);
    ASSERT_TRUE(measurement.ok()) << measurement.status();
    EXPECT_EQ(measurement->total.latencies.count(), 2000);
    EXPECT_EQ(measurement->total.errors, 0);
    EXPECT_EQ(measurement->stats.not_found(), 0);
  }
}

TEST(EchoServer, ReportsPortInUse) {
  const auto first = EchoServer::Start({});
  ASSERT_TRUE(first.ok()) << first.status();
  const auto second = EchoServer::Start({.port = (*first)->port()});
  EXPECT_TRUE(absl::IsUnavailable(second.status())) << second.status();
}

}  // namespace
}  // namespace cairn::bench
