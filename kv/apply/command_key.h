#pragma once

#include <string_view>

namespace cairn::kv {

// The key that applying `command` is likely to change: that of a put, also of one that a transaction begins
// with if it succeeds, also in a session. A view into `command`, which may be any bytes; empty if there is
// none. Only a guess: no answer may depend on it.
std::string_view KeyOfCommand(std::string_view command);

}  // namespace cairn::kv
