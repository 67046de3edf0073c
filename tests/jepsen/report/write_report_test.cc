#include "jepsen/report/write_report.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/jepsen/report/run_files.h"

namespace cairn::jepsen::report {
namespace {

using ::testing::HasSubstr;

constexpr std::string_view kHeader = R"({"cairn_history":1,"workload":"register","nodes":3,"seed":7})"
                                     "\n";

// `operations` puts, a millisecond apart.
std::string History(int operations) {
  std::string history = std::string(kHeader);
  for (std::int64_t i = 0; i < operations; ++i) {
    history +=
        fmt::format(R"({{"process":1,"f":"put","start":{},"end":{},"outcome":"ok","key":"k{}","value":"{}"}})"
                    "\n",
                    i * 1'000'000, i * 1'000'000 + 700'000, i % 9, i);
  }
  return history;
}

std::string WrittenSummary(const RunFiles& files) {
  const absl::StatusOr<std::string> summary = WriteReport(files.folder());
  EXPECT_TRUE(summary.ok()) << summary.status();
  EXPECT_EQ(files.Read("summary.txt"), summary.value_or(""));
  return summary.value_or("");
}

TEST(WriteReport, CountsEventsAsOperationsAndNamesBoth) {
  const RunFiles files;
  files.Write("history.jsonl", History(2) + R"({"process":1,"f":"watched","start":1,"end":2,"outcome":"ok"})"
                                            "\n");
  files.Write("faults.jsonl", "");
  files.Write("verdict.json", R"({"verdict":"pass","checks":[]})");
  EXPECT_THAT(WrittenSummary(files), HasSubstr("3 operations (2 requests, 1 event)"));
}

TEST(WriteReport, ExplainsAFailure) {
  const RunFiles files;
  files.Write("history.jsonl", History(100));
  files.Write("faults.jsonl", R"({"fault":"pause","node":2,"start":50000000,"end":60000000})"
                              "\n");
  files.Write("verdict.json", R"({"verdict":"fail","command":"cairn-torture run --seed 7","checks":[
    {"name":"rate","verdict":"pass","reason":"enough"},
    {"name":"linearizable","verdict":"fail","reason":"1 of 9 keys is not","witness":{
      "reason":"k1 was read as 4 after 5 had been acknowledged","blame":[1,0],"operations":[
        {"process":2,"f":"get","key":"k1","value":"4","start":9000000,"end":9900000,"outcome":"ok","node":3},
        {"process":1,"f":"put","key":"k1","value":"5","start":1000000,"end":7000000,"outcome":"ok","node":1}]}}]})");
  const std::string summary = WrittenSummary(files);
  EXPECT_THAT(summary, HasSubstr("FAIL: k1 was read as 4 after 5 had been acknowledged\n"));
  EXPECT_THAT(summary, HasSubstr("1. put k1 = 5 by process 1 at node 1, begun at 0.0010 s"));
  EXPECT_THAT(summary, HasSubstr("2. get k1 → 4 by process 2 at node 3, begun 2 ms after 1 completed"));
  EXPECT_THAT(summary, HasSubstr("cairn-torture run --seed 7"));
  EXPECT_THAT(files.Read("report.html"), HasSubstr("<title>FAIL: k1 was read as 4"));
}

TEST(WriteReport, ARunThatWasCutShortIsVoidAndStillShown) {
  const RunFiles files;
  files.Write("history.jsonl", History(10));
  EXPECT_THAT(WrittenSummary(files), HasSubstr("VOID: finished: the run has no verdict"));
}

TEST(WriteReport, ReadsSavedFormsAndEscapesControlCharacters) {
  const RunFiles files;
  const std::string start = "\xEF\xBB\xBF\r\n";
  files.Write("history.jsonl", start + History(2) + " \r\n");
  const std::string fault = R"({"fault":"a\u001b","start":1})";
  files.Write("faults.jsonl", start + fault + "\r" + fault + "\r\r");
  files.Write("verdict.json", start + R"({"verdict":"pass"})");
  EXPECT_THAT(WrittenSummary(files), HasSubstr("2 operations, 2 faults\n"));
  EXPECT_THAT(files.Read("report.html"), HasSubstr(R"("a\\u001b")"));
}

TEST(WriteReport, ReportsMalformedLines) {
  const RunFiles files;
  files.Write("history.jsonl", History(2) + R"({"process":1,"f":"get","start":1,"end":2,"outcome":"OK"})");
  EXPECT_THAT(WrittenSummary(files), HasSubstr("not counted: 1"));
}

TEST(WriteReport, AnEmptyHistoryIsShown) {
  const RunFiles files;
  files.Write("history.jsonl", std::string(kHeader));
  files.Write("verdict.json",
              R"({"verdict":"void","checks":[{"name":"rate","verdict":"void","reason":"no operation"}]})");
  EXPECT_THAT(WrittenSummary(files), HasSubstr("VOID: rate: no operation"));
}

TEST(WriteReport, ThePageDoesNotGrowWithTheHistory) {
  const RunFiles files;
  files.Write("history.jsonl", History(20'000));
  WrittenSummary(files);
  const std::size_t small = files.Read("report.html").size();
  files.Write("history.jsonl", History(200'000));
  WrittenSummary(files);
  EXPECT_LT(files.Read("report.html").size(), small * 3 / 2);
  EXPECT_LT(files.Read("report.html").size(), 250'000U);
}

TEST(WriteReport, RejectsAnInvalidVerdictWithItsLocation) {
  const RunFiles files;
  files.Write("history.jsonl", History(1));
  files.Write("verdict.json", R"({"verdict":"fail","checks":[{"name":"a","verdict":"maybe"}]})");
  const absl::StatusOr<std::string> summary = WriteReport(files.folder());
  EXPECT_THAT(summary.status().ToString(), HasSubstr("verdict.json: check 1: \"verdict\" is \"maybe\""));
}

}  // namespace
}  // namespace cairn::jepsen::report
