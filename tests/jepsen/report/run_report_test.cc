#include "jepsen/report/run_report.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/jepsen/report/run_files.h"

namespace cairn::jepsen::report {
namespace {

TEST(ErrorTexts, GroupsMessagesThatDifferOnlyInNumbers) {
  ErrorTexts errors;
  errors.Add("no leader", 30);
  errors.Add("revision 17 is compacted; oldest readable is 400", 20);
  errors.Add("revision 1 is compacted; oldest readable is 9", 10);
  const std::vector<ErrorText> sorted = errors.Sorted();
  ASSERT_EQ(sorted.size(), 2U);
  EXPECT_EQ(sorted[0].text, "revision 17 is compacted; oldest readable is 400");
  EXPECT_EQ(sorted[0].times, 2);
  EXPECT_EQ(sorted[0].first, 10);
  EXPECT_EQ(sorted[1].text, "no leader");
}

TEST(ErrorTexts, CountsOverflowAsOtherErrors) {
  ErrorTexts errors;
  std::string text;
  for (std::size_t i = 0; i < 10 * ErrorTexts::kMaxDistinct; ++i) errors.Add(text += 'x', 0);
  std::int64_t times = 0;
  for (const ErrorText& error : errors.Sorted()) times += error.times;
  EXPECT_EQ(errors.Sorted().size(), ErrorTexts::kMaxDistinct + 1);
  EXPECT_EQ(errors.Sorted().front().text, "other errors");
  EXPECT_EQ(times, 10 * static_cast<std::int64_t>(ErrorTexts::kMaxDistinct));
}

std::vector<OperationSummary> GlancesAt(const std::filesystem::path& folder) {
  std::vector<OperationSummary> glances;
  const auto scan = ScanHistory(folder, [&](const OperationSummary& summary) { glances.push_back(summary); });
  EXPECT_TRUE(scan.ok()) << scan.status();
  return glances;
}

TEST(HistoryScan, IgnoresNestedFields) {
  const RunFiles files;
  files.Write("history.jsonl", R"({"cairn_history":1,"workload":"txn","nodes":3,"seed":7}
{"process":1,"f":"txn","ops":[{"f":"x","start":1,"end":2,"outcome":"fail"}],"start":10,"end":20,"outcome":"ok"}
{"process":2,"f":"get","start":11,"end":null,"outcome":"unknown","error":"gone","value":{"error":"y"}}
)");
  const std::vector<OperationSummary> glances = GlancesAt(files.folder());
  ASSERT_EQ(glances.size(), 2U);
  EXPECT_EQ(glances[0].f, "txn");
  EXPECT_EQ(glances[0].start, 10);
  EXPECT_EQ(glances[0].end, 20);
  EXPECT_EQ(glances[0].outcome, CallOutcome::kOk);
  EXPECT_EQ(glances[0].error, "");
  EXPECT_EQ(glances[1].end, std::nullopt);
  EXPECT_EQ(glances[1].outcome, CallOutcome::kUnknown);
  EXPECT_EQ(glances[1].error, "gone");
}

TEST(HistoryScan, AnIntegerBeyondInt64DoesNotHideItsOperation) {
  const RunFiles files;
  files.Write("history.jsonl", R"({"cairn_history":1,"workload":"members","nodes":3,"seed":7}
{"process":1,"f":"add","id":18446744073709551615,"start":10,"end":20,"outcome":"ok"}
)");
  EXPECT_EQ(GlancesAt(files.folder()).size(), 1U);
}

TEST(HistoryScan, CountsAndSkipsATruncatedLine) {
  const RunFiles files;
  files.Write("history.jsonl", R"({"cairn_history":1,"workload":"register","nodes":3,"seed":7}
{"process":1,"f":"get","start":10,"end":20,"outcome":"ok"}
{"process":1,"f":"get","start":10,"en)");
  std::size_t seen = 0;
  const auto scan = ScanHistory(files.folder(), [&](const OperationSummary&) { ++seen; });
  ASSERT_TRUE(scan.ok()) << scan.status();
  EXPECT_EQ(seen, 1U);
  EXPECT_EQ(scan->unreadable, 1);
  EXPECT_EQ(scan->header.seed, 7U);
}

}  // namespace
}  // namespace cairn::jepsen::report
