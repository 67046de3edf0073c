#include "jepsen/checker/check_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "jepsen/checker/header_revisions.h"
#include "jepsen/checker/history_checkers.h"
#include "jepsen/history/foreign/jepsen_files.h"
#include "jepsen/history/history_file.h"
#include "jepsen/history/key_lines.h"
#include "jepsen/history/line_reader.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

absl::StatusOr<std::string> WorkloadOf(const std::string& path) {
  CAIRN_ASSIGN_OR_RETURN(FileLineReader reader, FileLineReader::Open(path));
  CAIRN_ASSIGN_OR_RETURN(const Header header, ReadHeader(reader));
  return header.workload;
}

absl::Status NothingToJudge() {
  return absl::InvalidArgumentError("the history has no completed operation, so there is nothing to judge");
}

HistoryVerdict WithCount(HistoryVerdict verdict, std::int64_t completed) {
  verdict.judged = completed;
  if (completed == 0 && verdict.validity == Validity::kValid) {
    verdict.validity = Validity::kUndecided;
    verdict.reason = "no operation of its workload has completed";
  }
  return verdict;
}

absl::StatusOr<std::vector<HistoryVerdict>> CheckKeys(KeyHistory history, const CheckLimits& limits) {
  const auto completed = std::ranges::count_if(history.operations, &KeyOperation::known);
  if (completed == 0) return NothingToJudge();
  return std::vector{WithCount(CheckLinearizable(history, limits), completed)};
}

// Holds the records of only one workload in memory at a time.
absl::StatusOr<std::vector<HistoryVerdict>> CheckEachWorkload(const std::string& path) {
  CAIRN_ASSIGN_OR_RETURN(const std::set<std::string> workloads, ListWorkloads(path));
  std::vector<HistoryVerdict> verdicts;
  HeaderRevisions headers;
  std::int64_t all_completed = 0;
  // That workload records the crashes, without which a lower revision proves nothing.
  const bool checks_headers = workloads.contains("serializable");
  for (const std::string& workload : workloads) {
    CAIRN_ASSIGN_OR_RETURN(const History history, ReadHistory(path, workload));
    const Checker checker = CheckerOf(workload);
    if (checker == nullptr)
      return absl::InvalidArgumentError(fmt::format("there is no checker for the workload \"{}\"", workload));
    const auto completed = std::ranges::count(history.operations, CallOutcome::kOk, &Operation::outcome);
    verdicts.push_back(WithCount(checker(history), completed));
    all_completed += completed;
    if (checks_headers) CAIRN_RETURN_IF_ERROR(headers.Add(history));
  }
  if (all_completed == 0) return NothingToJudge();
  if (checks_headers) verdicts.push_back(WithCount(headers.Check(), all_completed));
  return verdicts;
}

}  // namespace

absl::StatusOr<std::vector<HistoryVerdict>> CheckFile(const std::string& path, const CheckLimits& limits,
                                                      std::optional<JepsenModel> model) {
  CAIRN_ASSIGN_OR_RETURN(const HistoryFormat form, DetectFormat(path));
  if (form != HistoryFormat::kLines) {
    CAIRN_ASSIGN_OR_RETURN(KeyHistory history, ReadJepsen(path, form, model));
    return CheckKeys(std::move(history), limits);
  }
  CAIRN_ASSIGN_OR_RETURN(const std::string workload, WorkloadOf(path));
  // Register histories can reach gigabytes, so they have a compact reader.
  if (workload == "register") {
    CAIRN_ASSIGN_OR_RETURN(KeyHistory history, ReadKeyLines(path));
    return CheckKeys(std::move(history), limits);
  }
  return CheckEachWorkload(path);
}

}  // namespace cairn::jepsen
