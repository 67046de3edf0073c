#pragma once

#include <string_view>

namespace cairn::kv {

// The key that applying `command` is most likely to look up: that of a put, or the first one that a
// transaction compares or puts; in a session, too. A view into `command`, which may be any bytes; empty if
// there is none. Only a guess: no answer may depend on it.
std::string_view KeyOfCommand(std::string_view command);

}  // namespace cairn::kv
