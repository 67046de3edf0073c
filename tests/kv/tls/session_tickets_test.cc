#include "kv/tls/session_tickets.h"

#include <gtest/gtest.h>

#include <chrono>

namespace cairn::kv::tls {
namespace {

TEST(TicketKeys, AKeyEncryptsForADayAndDecryptsForTwo) {
  const auto hour = [](int n) { return std::chrono::steady_clock::time_point(std::chrono::hours(n)); };
  TicketKeys keys;
  const TicketKey first = keys.Current(hour(0)).value();
  EXPECT_EQ(keys.Current(hour(23)).value().name, first.name);

  const TicketKey second = keys.Current(hour(24)).value();
  EXPECT_NE(second.cipher, first.cipher);
  EXPECT_NE(second.mac, first.mac);
  EXPECT_EQ(keys.Find(first.name, hour(47)).value().cipher, first.cipher);
  EXPECT_FALSE(keys.Find(first.name, hour(48)));
  EXPECT_TRUE(keys.Find(second.name, hour(48)));
}

}  // namespace
}  // namespace cairn::kv::tls
