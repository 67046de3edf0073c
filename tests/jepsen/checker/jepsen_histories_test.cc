// Histories as other people's tests write them: what each form means.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <string>
#include <string_view>
#include <vector>

#include "jepsen/checker/check_file.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

using ::testing::HasSubstr;

absl::StatusOr<std::vector<HistoryVerdict>> CheckContent(std::string_view content) {
  const auto* const test = ::testing::UnitTest::GetInstance()->current_test_info();
  const std::string path = ::testing::TempDir() + "/" + test->name() + ".history";
  std::ofstream(path) << content;
  return CheckFile(path, {});
}

// "legal", "illegal", or why it could not be read.
std::string VerdictFor(std::string_view content) {
  const absl::StatusOr<std::vector<HistoryVerdict>> verdicts = CheckContent(content);
  if (!verdicts.ok()) return std::string(MessageOf(verdicts.status()));
  EXPECT_EQ(verdicts->size(), 1U);
  if (verdicts->front().validity == Validity::kUndecided) return verdicts->front().reason;
  return verdicts->front().validity == Validity::kValid ? "legal" : "illegal";
}

// "0 invoke write 1" and so on, a line each, as maps.
std::string Maps(std::string_view events) {
  std::string text;
  while (!events.empty()) {
    std::string_view line = events.substr(0, events.find('\n'));
    events.remove_prefix(std::min(line.size() + 1, events.size()));
    std::string map = "{";
    for (const std::string_view name : {":process ", ", :type :", ", :f :"}) {
      const std::string_view word = line.substr(0, line.find(' '));
      map.append(name).append(word);
      line.remove_prefix(word.size() + 1);
    }
    text += map.append(", :value ").append(line).append("}\n");
  }
  return text;
}

TEST(JepsenHistories, ColumnsMayHaveSpacesBetweenThem) {
  const std::string log =
      "INFO  jepsen.util - 1   :invoke :write  3\n"
      "INFO  jepsen.util - 1   :ok     :write  3\n"
      "INFO  jepsen.util - 2   :invoke :read   nil\n"
      "INFO  jepsen.util - 2   :ok     :read   ";
  EXPECT_EQ(VerdictFor(log + "3"), "legal");
  EXPECT_EQ(VerdictFor(log + "4"), "illegal");
}

TEST(JepsenHistories, LinesOfOtherLoggersAreSkipped) {
  const std::string log =
      "WARNING: a JVM has something to say\n"
      "2024-01-10 12:50:04,105{GMT}\tINFO\t[main] jepsen.core: Test version 1\n"
      "2024-01-10 12:50:04,205{GMT}\tINFO\t[jepsen worker 0] jepsen.util: 0\t:invoke\t:write\t[7 3]\n"
      "2024-01-10 12:50:04,206{GMT}\tINFO\t[jepsen worker 0] jepsen.util: 0\t:ok\t:write\t[7 3]\n"
      "2024-01-10 12:50:04,207{GMT}\tINFO\t[jepsen nemesis] jepsen.util: :nemesis\t:info\t:start\t{:n1 [}\n"
      "2024-01-10 12:50:04,208{GMT}\tINFO\t[jepsen worker 0] jepsen.util: 0\t:invoke\t:cas\t[7 [3 4]]\n"
      "2024-01-10 12:50:04,209{GMT}\tINFO\t[jepsen worker 0] jepsen.util: 0\t:fail\t:cas\t[7 [3 "
      "4]]\t:unavailable\n"
      "2024-01-10 12:50:04,210{GMT}\tINFO\t[jepsen worker 0] jepsen.util: 0\t:invoke\t:read\t[7 nil]\n"
      "2024-01-10 12:50:04,211{GMT}\tINFO\t[jepsen worker 0] jepsen.util: 0\t:ok\t:read\t";
  EXPECT_EQ(VerdictFor(log + "[7 3]"), "legal");
  EXPECT_EQ(VerdictFor(log + "[7 4]"), "illegal");
}

TEST(JepsenHistories, TheLoggerPrefixIsOptional) {
  const std::string text =
      ":nemesis\t:info\t:start\tnil\n0\t:invoke\t:write\t1\n0\t:ok\t:write\t1\n1\t:invoke\t:read\tnil\n"
      "1\t:ok\t:read\t";
  EXPECT_EQ(VerdictFor(text + "1"), "legal");
  EXPECT_EQ(VerdictFor(text + "2"), "illegal");
}

TEST(JepsenHistories, AValueMayComeWithItsKey) {
  const std::string two =
      "0 invoke write [x 1]\n0 ok write [x 1]\n0 invoke write [y 2]\n0 ok write [y 2]\n"
      "0 invoke cas [x [1 3]]\n0 ok cas [x [1 3]]\n1 invoke read [y nil]\n1 ok read ";
  EXPECT_EQ(VerdictFor(Maps(two + "[y 2]")), "legal");
  EXPECT_EQ(VerdictFor(Maps(two + "[y 3]")), "illegal");
}

TEST(JepsenHistories, OperationsMayBeRecordsOrLists) {
  const std::string record =
      "#jepsen.history.Op{:index 0, :time 7, :type :invoke, :process 0, :f :write, :value 1}\n"
      "#jepsen.history.Op{:index 1, :time #inst \"2024-01-10\", :type :info, :process 0, :f :write, :value "
      "1, "
      ":exception #error {:cause \"a \\u00e9 \\x\", :at #\"a.b\", :to ##Inf, :by #'core/f}}\n"
      "#jepsen.history.Op{:index 2, :time 9, :type :invoke, :process 1, :f :read, :value nil}\n"
      "#jepsen.history.Op{:index 3, :time 9, :type :ok, :process 1, :f :read, :value ";
  EXPECT_EQ(VerdictFor(record + "1}"), "legal");
  EXPECT_EQ(VerdictFor(record + "2}"), "illegal");
  const std::string list = "[0 :invoke :write 1]\n[0 :ok :write 1]\n[1 :invoke :read nil]\n[1 :ok :read ";
  EXPECT_EQ(VerdictFor(list + "1]"), "legal");
  EXPECT_EQ(VerdictFor(list + "2]"), "illegal");
}

TEST(JepsenHistories, OtherKindsAreNotReadAsRegisters) {
  for (const char* events : {
           "0 invoke read [8 [nil nil]]\n0 ok read [8 [2 3]]",
           "0 invoke write [8 [nil 1]]\n0 ok write [8 [1 1]]",
           "0 invoke read [nil nil]\n0 ok read [2 3]",
           "0 invoke acquire nil\n0 ok acquire nil",
           "0 invoke add 4\n0 ok add 4\n0 invoke read nil\n0 ok read #{4}",
           "0 invoke read nil\n0 ok read #{}",
           "0 invoke read nil\n0 ok read {0 10, 1 10}",
           "0 invoke enqueue 1\n0 ok enqueue 1",
           "0 invoke txn [[:r 8 nil]]\n0 ok txn [[:r 8 [1]]]",
       }) {
    EXPECT_THAT(VerdictFor(Maps(events)), HasSubstr("no model fits a history")) << events;
  }
}

TEST(JepsenHistories, ADeleteMayFindNoKey) {
  EXPECT_EQ(VerdictFor(
                "0\t:invoke\t:delete\tnil\n0\t:ok\t:delete\tnil\n0\t:invoke\t:read\tnil\n0\t:ok\t:read\tnil"),
            "legal");
}

TEST(JepsenHistories, ATrailingNulByteIsAnError) {
  std::string text = Maps("0 invoke write 1\n0 ok write 1");
  EXPECT_TRUE(CheckContent(text).ok());
  text.push_back('\0');  // More was to come, and the disk was full.
  EXPECT_FALSE(CheckContent(text).ok());
}

TEST(JepsenHistories, AnExplanationUsesTheFilesTimestamps) {
  const absl::StatusOr<std::vector<HistoryVerdict>> verdicts = CheckContent(
      "{:process 0 :type :invoke :f :read :value nil :time 1500000000}\n"
      "{:process 0 :type :ok :f :read :value 7 :time 1600000000}");
  ASSERT_TRUE(verdicts.ok()) << verdicts.status();
  ASSERT_EQ(verdicts->front().operations.size(), 1U);
  EXPECT_EQ(verdicts->front().operations[0].start, 1500000000);
}

TEST(JepsenHistories, OperationsWithoutInvocationsAreConcurrent) {
  EXPECT_EQ(VerdictFor(Maps("0 ok read 1\n0 ok write 1")), "legal");
  EXPECT_EQ(VerdictFor(Maps("0 ok read 2\n0 ok write 1")), "illegal");
}

TEST(JepsenHistories, UnknownOperationsAreNamed) {
  EXPECT_THAT(VerdictFor(Maps("0 invoke poll 1\n0 ok poll 1")), HasSubstr("no model fits a history of poll"));
  EXPECT_THAT(VerdictFor("{:type :invoke :value [[:r 8 nil]]}"), HasSubstr("no model fits a history of txn"));
}

}  // namespace
}  // namespace cairn::jepsen
