// Histories of other projects, with the verdicts that their own tests expect. CAIRN_HISTORIES names a folder
// with verdicts.tsv: file, model, verdict (ok or illegal), and more columns; README.md says where such files
// are to be had.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdlib>
#include <fstream>
#include <sstream>
#include <string>
#include <utility>
#include <variant>

#include "jepsen/checker/linearizability/linearizable.h"
#include "jepsen/history/foreign/jepsen_files.h"
#include "jepsen/history/history_file.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

absl::StatusOr<KeyHistory> Read(const std::string& path, const std::string& model) {
  CAIRN_ASSIGN_OR_RETURN(const HistoryFormat form, DetectFormat(path));
  CAIRN_ASSIGN_OR_RETURN(JepsenHistory history, ReadJepsen(path, form, JepsenModelNamed(model)));
  return std::get<KeyHistory>(std::move(history));
}

TEST(KnownVerdicts, AreReached) {
  const char* const folder = std::getenv("CAIRN_HISTORIES");  // NOLINT(concurrency-mt-unsafe): one thread.
  if (folder == nullptr) GTEST_SKIP() << "CAIRN_HISTORIES names no folder of histories";
  std::ifstream table(std::string(folder) + "/verdicts.tsv");
  std::string line;
  std::getline(table, line);  // The names of the columns.
  int count = 0;
  while (std::getline(table, line)) {
    std::istringstream columns(line);
    std::string file;
    std::string model;
    std::string expected;
    columns >> file >> model >> expected;
    absl::StatusOr<KeyHistory> history = Read(std::string(folder) + "/" + file, model);
    ASSERT_TRUE(history.ok()) << history.status();
    const auto start = std::chrono::steady_clock::now();
    const HistoryVerdict verdict = CheckLinearizable(*history, {});
    const std::chrono::duration<double, std::milli> took = std::chrono::steady_clock::now() - start;
    EXPECT_EQ(verdict.validity, expected == "ok" ? Validity::kValid : Validity::kInvalid)
        << file << ": " << verdict.explanation;
    fmt::print("{}\t{:.3f} ms\t{}\n", file, took.count(), verdict.explanation);
    ++count;
  }
  EXPECT_GT(count, 0) << "nothing in " << folder << "/verdicts.tsv";
}

}  // namespace
}  // namespace cairn::jepsen
