#include "jepsen/checker/check_file.h"

#include <fmt/format.h>

#include <utility>
#include <variant>

#include "jepsen/checker/registry.h"
#include "jepsen/history/foreign/jepsen_files.h"
#include "jepsen/history/history_format.h"
#include "jepsen/history/history_reader.h"
#include "jepsen/history/key_lines.h"
#include "jepsen/history/line_reader.h"
#include "jepsen/history/split.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

absl::StatusOr<std::string> WorkloadOf(const std::string& path) {
  CAIRN_ASSIGN_OR_RETURN(LineReader reader, LineReader::Open(path));
  CAIRN_ASSIGN_OR_RETURN(const Header header, ReadHeader(reader));
  return header.workload;
}

std::vector<Verdict> CheckKeyHistory(KeyHistory history, const CheckLimits& limits) {
  std::vector<Verdict> verdicts;
  verdicts.push_back(CheckLinearizable(history, limits));
  return verdicts;
}

absl::StatusOr<std::vector<Verdict>> CheckRecords(History whole) {
  std::vector<Verdict> verdicts;
  for (const History& history : SplitByWorkload(std::move(whole))) {
    const std::vector<Checker> checkers = CheckersOf(history.header.workload);
    if (checkers.empty()) {
      return absl::InvalidArgumentError(
          fmt::format("there is no checker for the workload \"{}\"", history.header.workload));
    }
    for (const Checker checker : checkers) verdicts.push_back(checker(history));
  }
  return verdicts;
}

}  // namespace

absl::StatusOr<std::vector<Verdict>> CheckFile(const std::string& path, const CheckLimits& limits,
                                               std::optional<JepsenModel> model) {
  CAIRN_ASSIGN_OR_RETURN(const HistoryFormat form, DetectFormat(path));
  if (form != HistoryFormat::kLines) {
    CAIRN_ASSIGN_OR_RETURN(JepsenHistory history, ReadJepsen(path, form, model));
    auto* const keys = std::get_if<KeyHistory>(&history);
    return keys != nullptr ? CheckKeyHistory(std::move(*keys), limits)
                           : CheckRecords(std::get<History>(std::move(history)));
  }
  CAIRN_ASSIGN_OR_RETURN(const std::string workload, WorkloadOf(path));
  // Register histories can reach gigabytes, so they have a compact reader.
  if (workload == "register") {
    CAIRN_ASSIGN_OR_RETURN(KeyHistory history, ReadKeyLines(path));
    return CheckKeyHistory(std::move(history), limits);
  }
  CAIRN_ASSIGN_OR_RETURN(History history, ReadHistory(path));
  return CheckRecords(std::move(history));
}

}  // namespace cairn::jepsen
