#include "kv/telemetry/log/log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "raft/json/json.h"

namespace cairn::kv {
namespace {

TEST(Log, TextPutsFieldsBehindTheMessage) {
  EXPECT_EQ(LineAsText("it happened", {{"revision", "7"}, {"why", "two words"}, {"empty", ""}}),
            R"(it happened revision=7 why="two words" empty="")");
}

TEST(Log, AValueCannotBeginALineOfItsOwn) {
  EXPECT_EQ(LineAsText("m", {{"k", "a\nerror forged"}}), R"(m k="a\nerror forged")");
}

TEST(Log, JsonIsJsonWhateverTheMessage) {
  const std::string nasty = "quote \" backslash \\ newline \n tab \t control \x01";
  const auto parsed = ParseJson("{" + FieldsAsJson(nasty, {{"key", nasty}}) + "}");

  EXPECT_EQ(parsed["msg"], nasty);
  EXPECT_EQ(parsed["key"], nasty);
}

TEST(Log, TextHasNoControlCharacters) {
  EXPECT_EQ(LineAsText("a\x1b[2J\n",
                       {{"k", "\x1b[2J"}, {"c1", "\xc2\x9b"}, {"latin1", "caf\xe9"}, {"utf8", "caf\u00e9"}}),
            R"(a\u001b[2J\n k="\u001b[2J" c1="\u009b" latin1="caf\xe9" utf8=caf)"
            "\u00e9");
}

TEST(Log, JsonIsValidForAnyTwoBytes) {
  for (int pair = 0; pair < 0x10000; pair += 7) {
    const std::string bytes = {static_cast<char>(pair >> 8), static_cast<char>(pair)};
    ASSERT_TRUE(IsValidJson("{" + FieldsAsJson(bytes, {{"key", bytes}}) + "}")) << pair;
  }
}

TEST(Log, RejectsAFileThatCannotBeOpened) {
  LogSettings settings;
  settings.outputs = {"/dev/null/log"};

  EXPECT_TRUE(absl::IsInvalidArgument(SetUpLog(settings)));
}

TEST(LimitedWarning, LogsABurstAndCountsTheRest) {
  ASSERT_TRUE(SetUpLog({}).ok());
  LimitedWarning warning("failed");
  const auto now = LimitedWarning::Clock::now();
  testing::internal::CaptureStderr();
  for (int i = 0; i < LimitedWarning::kBurst + 7; ++i) warning.Log("early", now);
  warning.Log("late", now + LimitedWarning::kWindow);
  const std::string log = testing::internal::GetCapturedStderr();
  EXPECT_EQ(std::ranges::count(log, '\n'), LimitedWarning::kBurst + 1);
  EXPECT_THAT(log, testing::EndsWith("failed cause=late suppressed=7\n"));
}

}  // namespace
}  // namespace cairn::kv
