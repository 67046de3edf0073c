#pragma once

#include <absl/status/statusor.h>

#include <optional>
#include <string_view>

#include "cmd/cairnctl/cli/line_reader.h"

namespace cairn::ctl {

struct PutLine {
  std::string_view key;
  std::string_view value;
};

// Parses one line of `put --from-file`; nullopt if it is blank. Error messages are worded to follow "line N
// ".
absl::StatusOr<std::optional<PutLine>> ParsePutLine(std::string_view line, InputLineReader::Mode mode);

// Whether the line names the columns, as the first row of a spreadsheet often does.
bool IsTitleRow(const PutLine& put);

}  // namespace cairn::ctl
