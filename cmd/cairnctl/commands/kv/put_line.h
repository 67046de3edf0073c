#pragma once

#include <absl/status/statusor.h>

#include <optional>
#include <string_view>

#include "cmd/cairnctl/cli/text_input.h"

namespace cairn::ctl {

struct PutLine {
  std::string_view key;
  std::string_view value;
};

// One line of `put --from-file`; nothing for a blank one. An error's message continues "line N ".
absl::StatusOr<std::optional<PutLine>> ParsePutLine(std::string_view line, LineReader::Mode mode);

}  // namespace cairn::ctl
