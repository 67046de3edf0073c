#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cmd/cairnctl/output/rows.h"

namespace cairn::ctl {

// Draws an ASCII table with centred upper-case headings and right-aligned cells. Cells wider than 30 columns
// wrap at spaces, as evenly as possible.
std::string DrawTable(const Rows& rows);

// Wraps one cell. Exposed for testing.
std::vector<std::string> BreakLines(std::string_view text, std::size_t width);

}  // namespace cairn::ctl
