#include "cmd/cairnctl/cli/ttl.h"

#include <gtest/gtest.h>

#include "cmd/cairnctl/cli/flags.h"

namespace cairn::ctl {
namespace {

TEST(Ttl, IsSecondsOrATimeRoundedUp) {
  for (const auto& [text, seconds] : {std::pair("30", 30),
                                      {"30s", 30},
                                      {"1m30s", 90},
                                      {"2d", 172'800},
                                      {"1500ms", 2},
                                      {"0", 0},
                                      {"0s", 0},
                                      {"-5", -5}})
    EXPECT_EQ(ParseTtl(text), std::chrono::seconds(seconds)) << text;
}

TEST(Ttl, IsNoMomentAndNoFraction) {
  for (const char* text :
       {"", "s", "1.5", "-5s", "0x10", "now", "5m ago", "2026-03-01T14:05:00Z", "99999999999999999999"})
    EXPECT_EQ(ParseTtl(text), std::nullopt) << text;
}

TEST(Ttl, IsATypeOfFlag) {
  std::chrono::seconds ttl{10};
  FlagSet flags;
  flags.Add("ttl", &ttl, "");
  EXPECT_EQ(flags.flags().front().default_text, "10");
  EXPECT_TRUE(flags.Parse({"--ttl", "2m"}).ok());
  EXPECT_EQ(ttl.count(), 120);
  EXPECT_FALSE(flags.Parse({"--ttl", "soon"}).ok());
}

}  // namespace
}  // namespace cairn::ctl
