#include "jepsen/history/history_format.h"

#include <fmt/format.h>

#include <cstddef>
#include <filesystem>
#include <string_view>
#include <system_error>

#include "jepsen/history/line_reader.h"
#include "raft/base/status.h"

namespace cairn::jepsen {

namespace {

constexpr std::string_view kLogger = "jepsen.util";

// "3<tab>:invoke<tab>:read<tab>nil", as in history.txt.
bool IsEvent(std::string_view line) {
  return (line[0] == ':' || (line[0] >= '0' && line[0] <= '9')) && line.find(":in") != std::string_view::npos;
}

}  // namespace

absl::StatusOr<HistoryFormat> DetectFormat(const std::string& path) {
  // A log may start with lines from other loggers.
  constexpr std::size_t kSearched = 1000;
  // Callers read the file again, and would check only the remainder of a pipe.
  if (std::error_code error; std::filesystem::is_other(path, error)) {
    return absl::InvalidArgumentError(
        fmt::format("{} is a pipe or device; save the history to a file", path));
  }
  CAIRN_ASSIGN_OR_RETURN(FileLineReader reader, FileLineReader::Open(path));
  absl::Status unrecognized;
  while (reader.Next() && reader.number() <= kSearched) {
    std::string_view line = reader.line();
    const std::size_t begin = line.find_first_not_of(" \t,");
    if (begin == std::string_view::npos) continue;
    line.remove_prefix(begin);
    if (line.find(kLogger) != std::string_view::npos && line[0] != '{' && line[0] != ';')
      return HistoryFormat::kJepsenLog;
    if (!unrecognized.ok()) continue;
    if (line[0] == '{') {
      const std::size_t inside = line.find_first_not_of(" \t", 1);
      return inside != std::string_view::npos && line[inside] == '"' ? HistoryFormat::kLines
                                                                     : HistoryFormat::kJepsenEdn;
    }
    if (line[0] == '[' || line[0] == '(' || line[0] == ';' || line[0] == '#')
      return HistoryFormat::kJepsenEdn;
    if (IsEvent(line)) return HistoryFormat::kJepsenLog;
    unrecognized = reader.ErrorHere("unknown history format: expected JSON lines, a Jepsen log or EDN");
  }
  CAIRN_RETURN_IF_ERROR(reader.status());
  CAIRN_RETURN_IF_ERROR(unrecognized);
  return absl::InvalidArgumentError(fmt::format("{} is empty", path));
}

}  // namespace cairn::jepsen
