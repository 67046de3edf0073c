#include "jepsen/report/history_scan.h"

#include <gtest/gtest.h>

#include <vector>

#include "tests/jepsen/report/run_files.h"

namespace cairn::jepsen::report {
namespace {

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
