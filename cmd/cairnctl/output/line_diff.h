#pragma once

#include <string>

namespace cairn::ctl {

// The removed ("  - ") and added ("  + ") lines with their neighbours; "  ..." stands for the other lines.
// Empty if the texts are equal.
std::string ChangedLines(const std::string& before, const std::string& after);

}  // namespace cairn::ctl
