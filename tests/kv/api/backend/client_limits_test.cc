#include "kv/api/backend/client_limits.h"

#include <gtest/gtest.h>

#include "tests/kv/api/fake_hub.h"

namespace cairn::kv::api {
namespace {

TEST(ClientLimits, AClientThatLeaksLeasesLeavesSomeForOthersAndIsReportedForAMinute) {
  const FakeHub hub;
  ClientLimits limits({.listen = {}, .listen_probes = {}, .max_leases = 6400}, hub);
  ClientLimits::Clock::time_point now;
  std::size_t leases = 6400;
  limits.Tick(now, {.leases = leases});
  while (limits.leases.MayAdd({.address = "leak:1"})) ++leases;
  EXPECT_EQ(leases, 6500U);
  for (int i = 0; i < 100; ++i) {
    EXPECT_TRUE(limits.leases.MayAdd({.address = "other:1"}));
    limits.Tick(now += std::chrono::seconds(1), {.leases = leases});  // The other has revoked its lease.
    EXPECT_FALSE(limits.leases.MayAdd({.address = "leak:1"}));
  }
  limits.Tick(now += std::chrono::seconds(1), {});
  EXPECT_TRUE(limits.leases.MayAdd({.address = "leak:1"}));
  EXPECT_TRUE(limits.Reports().at("leases").is_short);
  EXPECT_EQ(limits.Reports().at("leases").state.host, "leak");
  limits.Tick(now + std::chrono::minutes(1), {});
  EXPECT_FALSE(limits.Reports().at("leases").is_short);
}

}  // namespace
}  // namespace cairn::kv::api
