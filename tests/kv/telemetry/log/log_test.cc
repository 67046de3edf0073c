#include "kv/telemetry/log/log.h"

#include <absl/synchronization/notification.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <spdlog/sinks/base_sink.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "kv/telemetry/log/queued_sink.h"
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
  FlushLog(std::chrono::minutes(1));
  const std::string log = testing::internal::GetCapturedStderr();
  EXPECT_EQ(std::ranges::count(log, '\n'), LimitedWarning::kBurst + 1);
  EXPECT_THAT(log, testing::EndsWith("failed cause=late suppressed=7\n"));
}

TEST(LogDeathTest, TheLinesBeforeAnAbortAreWritten) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");  // A forked process would lack the log's thread.
  EXPECT_DEATH(
      {
        SetUpLog({}).IgnoreError();
        LogError("the cause");
        std::abort();
      },
      "the cause");
}

// Its reader takes nothing until `reads` is set.
class BlockedOutput final : public spdlog::sinks::base_sink<std::mutex> {
 public:
  absl::Notification began;
  absl::Notification reads;
  std::vector<std::string> lines;

 private:
  void sink_it_(const spdlog::details::log_msg& message) override {
    if (!began.HasBeenNotified()) began.Notify();
    reads.WaitForNotification();
    lines.emplace_back(message.payload.begin(), message.payload.end());
  }
  void flush_() override {}
};

TEST(QueuedSink, NoCallerWaitsForTheReaderAndDroppedLinesAreCounted) {
  const auto output = std::make_shared<BlockedOutput>();
  const std::string text(10'000, 'x');
  QueuedSink sink(25'000, [](std::uint64_t lines) { return "lost " + std::to_string(lines); });
  sink.SetOutputs({output});
  sink.log({"", spdlog::level::info, "first"});
  output->began.WaitForNotification();
  for (int line = 0; line < 10; ++line) sink.log({"", spdlog::level::info, text});
  sink.SetOutputs({output});
  sink.Drain(std::chrono::milliseconds(1));
  output->reads.Notify();
  sink.Drain(std::chrono::minutes(1));
  EXPECT_THAT(output->lines, testing::ElementsAre("first", text, text, "lost 8"));
}

}  // namespace
}  // namespace cairn::kv
