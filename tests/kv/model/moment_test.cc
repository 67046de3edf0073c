#include "kv/model/moment.h"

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

TEST(Moments, ErrorsNameTheCause) {
  const std::pair<const char*, const char*> cases[] = {{"", "not a moment"},
                                                       {"-10m", "not a moment"},
                                                       {"10 min", "not a moment"},
                                                       {"1d-1h", "not a moment"},
                                                       {"1dinf", "too long"},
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
