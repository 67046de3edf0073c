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

TEST(JepsenHistories, AValueMayComeWithItsVersion) {
  const std::string written =
      "0 invoke write [8 [nil 1]]\n0 ok write [8 [1 1]]\n0 invoke cas [8 [nil [1 3]]]\n0 ok cas [8 [2 [1 "
      "3]]]\n"
      "1 invoke read [8 [nil nil]]\n1 ok read ";
  EXPECT_EQ(VerdictFor(Maps(written + "[8 [2 3]]")), "legal");
  EXPECT_EQ(VerdictFor(Maps(written + "[8 [3 3]]")), "illegal");
  EXPECT_EQ(VerdictFor(Maps(written + "[8 [2 1]]")), "illegal");
  EXPECT_EQ(VerdictFor(Maps(written + "[8 [nil nil]]\n0 invoke write [8 [nil 1]]\n0 ok write [8 [4 1]]")),
            "illegal");
}

TEST(JepsenHistories, ADeleteMayFindNoKey) {
  EXPECT_EQ(VerdictFor(
                "0\t:invoke\t:delete\tnil\n0\t:ok\t:delete\tnil\n0\t:invoke\t:read\tnil\n0\t:ok\t:read\tnil"),
            "legal");
}

TEST(JepsenHistories, AMutexHasOneHolder) {
  const std::string held = "0 invoke acquire nil\n0 ok acquire nil\n1 invoke acquire nil\n";
  EXPECT_EQ(VerdictFor(Maps(held + "1 fail acquire nil")), "legal");
  EXPECT_EQ(VerdictFor(Maps(held + "1 info acquire nil")), "legal");
  EXPECT_EQ(VerdictFor(Maps(held + "1 ok acquire nil")), "illegal");
  EXPECT_EQ(VerdictFor(Maps(held + "0 invoke release nil\n1 ok acquire nil")), "legal");
  EXPECT_EQ(VerdictFor(Maps("0 invoke release nil\n0 ok release nil")), "illegal");
}

TEST(JepsenHistories, ASetContainsItsAddedElements) {
  const std::string added =
      "0 invoke add 4\n0 ok add 4\n1 invoke add 5\n1 info add 5\n2 invoke read nil\n2 ok read ";
  EXPECT_EQ(VerdictFor(Maps(added + "#{4}")), "legal");
  EXPECT_EQ(VerdictFor(Maps(added + "#{5 4}")), "legal");
  EXPECT_EQ(VerdictFor(Maps(added + "#{5}")), "illegal");
}

TEST(JepsenHistories, AQueueGivesEachElementOnce) {
  const std::string two =
      "0 invoke enqueue 1\n0 ok enqueue 1\n0 invoke enqueue 2\n0 info enqueue 2\n1 invoke dequeue nil\n";
  EXPECT_EQ(VerdictFor(Maps(two + "1 ok dequeue 2")), "legal");
  EXPECT_EQ(VerdictFor(Maps(two + "1 ok dequeue 3")), "illegal");
  EXPECT_EQ(VerdictFor(Maps(two + "1 ok dequeue 1\n1 invoke drain nil\n1 ok drain [1]")), "illegal");
  EXPECT_EQ(VerdictFor(Maps(two + "1 ok dequeue 1\n1 invoke drain nil\n1 ok drain []")), "legal");
  EXPECT_EQ(VerdictFor(Maps(two + "1 ok dequeue 2\n1 invoke drain nil\n1 ok drain []")), "illegal");
}

TEST(JepsenHistories, ABankKeepsItsTotal) {
  const std::string read =
      "0 invoke transfer {:from 0, :to 1, :amount 5}\n0 info transfer :timeout\n1 invoke read nil\n"
      "1 ok read {0 10, 1 10}\n1 invoke read nil\n1 ok read ";
  EXPECT_EQ(VerdictFor(Maps(read + "{0 5, 1 15}")), "legal");
  EXPECT_EQ(VerdictFor(Maps(read + "{0 5, 1 10}")), "illegal");
  EXPECT_EQ(VerdictFor(Maps(read + "{0 -5, 1 25}")), "illegal");
}

TEST(JepsenHistories, TransactionsOnLists) {
  const std::string append = "0 invoke txn [[:append 8 1] [:r 9 nil]]\n0 ok txn [[:append 8 1] [:r 9 nil]]\n";
  const std::string read = "1 invoke txn [[:r 8 nil]]\n1 ok txn [[:r 8 ";
  EXPECT_EQ(VerdictFor(Maps(append + read + "[1]]]")), "legal");
  EXPECT_EQ(VerdictFor(Maps(append + read + "nil]]")), "illegal");
  // Neither who nor what is told: they came one after the other, and all of them are transactions.
  EXPECT_EQ(VerdictFor("{:type :invoke :value [[:r 8 nil]]}\n{:type :ok :value [[:r 8 [1]]]}"), "illegal");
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

TEST(JepsenHistories, TransactionsOnRegisters) {
  const std::string write = "0 invoke txn [[:w :x 1] [:w :y 1]]\n0 ok txn [[:w :x 1] [:w :y 1]]\n";
  EXPECT_EQ(
      VerdictFor(Maps(write + "1 invoke txn [[:r :x nil] [:r :y nil]]\n1 ok txn [[:r :x 1] [:r :y 1]]")),
      "legal");
  EXPECT_EQ(
      VerdictFor(Maps(write + "1 invoke txn [[:r :x nil] [:r :y nil]]\n1 ok txn [[:r :x 1] [:r :y nil]]")),
      "illegal");
  // With these names they begin with 0, and nil says nothing.
  const std::string read = "1 invoke txn [[:read :x nil] [:read :y nil]]\n1 ok txn ";
  EXPECT_EQ(VerdictFor(Maps(read + "[[:read :x 0] [:read :y nil]]")), "legal");
  EXPECT_EQ(VerdictFor(Maps(read + "[[:read :x 1] [:read :y nil]]")), "illegal");
}

TEST(JepsenHistories, OperationsWithoutInvocationsAreConcurrent) {
  const std::string skew = "0 ok txn [[:r :x nil] [:w :y 1]]\n0 ok txn ";
  EXPECT_EQ(VerdictFor(Maps("0 ok txn [[:r :x 1]]\n0 ok txn [[:w :x 1]]")), "legal");
  EXPECT_EQ(VerdictFor(Maps(skew + "[[:r :y nil] [:w :x 1]]")), "illegal");
}

TEST(JepsenHistories, UnknownOperationsAreNamed) {
  EXPECT_THAT(VerdictFor(Maps("0 invoke poll 1\n0 ok poll 1")), HasSubstr("no model fits a history of poll"));
  EXPECT_THAT(VerdictFor(Maps("0 invoke txn [[:append 8 :a]]")),
              HasSubstr("an element has to be an integer, not :a"));
}

}  // namespace
}  // namespace cairn::jepsen
