#pragma once

#include <string>
#include <string_view>

namespace cairn::jepsen {

// `text` with its control characters (C0, DEL and C1) escaped as in JSON, so that it is safe in a terminal.
std::string Printable(std::string_view text);

}  // namespace cairn::jepsen
