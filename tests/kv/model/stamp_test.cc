#include "kv/model/stamp.h"

#include <gtest/gtest.h>

#include "raft/base/status.h"

namespace cairn::kv {
namespace {

TEST(Moments, AreRevisionsTimesOrDurations) {
  using std::chrono::milliseconds;
  constexpr WallTime kTime{1'772'373'900'000};
  const std::pair<const char*, Moment> cases[] = {
      {"1234", Revision{1234}},         {"2026-03-01T14:05:00Z", kTime},
      {"2026-03-01t14:05:00z", kTime},  {"2026-03-01 15:05:00+01:00", kTime},
      {"2026-03-01T09:05-0500", kTime}, {"2026-03-01T14:05:00.001999999Z", Next(kTime)},
      {"now", milliseconds(0)},         {"1h30m", milliseconds(5'400'000)},
      {"1.5s", milliseconds(1500)},     {"2d1ms", milliseconds(172'800'001)}};
  for (const auto& [text, moment] : cases)
    EXPECT_TRUE(ParseMoment(text).value_or(Revision{0}) == moment) << text;
  EXPECT_EQ(FormatWallTime(Next(kTime)), "2026-03-01T14:05:00.001Z");
}

TEST(Moments, AreAcceptedAsPeopleTypeThem) {
  const char* const time = "2026-03-01T14:05:00Z";
  const std::pair<const char*, const char*> cases[] = {{"10 min", "10m"},
                                                       {"1w", "168h"},
                                                       {"1.5 days", "36h"},
                                                       {"0.7d", "1008m"},
                                                       {"1 Hour 30 minutes ago", "90m"},
                                                       {" 12\r\n", "12"},
                                                       {"2026-03-01 14:05 UTC", time},
                                                       {"2026-03-01 15:05:00 +0100", time},
                                                       {"2026-03-01 14:05:00 +0000 UTC", time},
                                                       {"2026-03-01T14:05:00,000+00:00", time}};
  for (const auto& [typed, plain] : cases)
    EXPECT_TRUE(ParseMoment(typed).value_or(Revision{0}) == *ParseMoment(plain)) << typed;
}

TEST(Moments, ErrorsNameTheCause) {
  const std::pair<const char*, const char*> cases[] = {{"", "not a moment"},
                                                       {"-10m", "not a moment"},
                                                       {"1 month", "in s, m, h, d or w"},
                                                       {"1M", "not a moment"},
                                                       {"10 ago", "not a moment"},
                                                       {"1h 30", "not a moment"},
                                                       {"1 000", "not a moment"},
                                                       {"1.2.3s", "not a moment"},
                                                       {"14:05", "not a moment"},
                                                       {"2026-03-01 14:05 CET", "such as"},
                                                       {"2026-03-01 14:05 UTC+1", "such as"},
                                                       {"1d-1h", "not a moment"},
                                                       {"999999999999999999w", "too long"},
                                                       {"0", "the first is 1"},
                                                       {"99999999999999999999", "too large"},
                                                       {"2026-03-01T14:05:00", "no time zone"},
                                                       {"2026-03-01", "no time of day"},
                                                       {"2026-02-30T14:05:00Z", "not a valid"},
                                                       {"1969-03-01T14:05:00Z", "between 1970"}};
  for (const auto& [text, cause] : cases) {
    const absl::Status status = ParseMoment(text).status();
    EXPECT_NE(MessageOf(status).find(cause), std::string_view::npos) << text << ": " << status;
  }
}

}  // namespace
}  // namespace cairn::kv
