#pragma once

#include <cstddef>
#include <string_view>

namespace cairn::kv {

// Estimates from its bytes how many keys a command touches, for its cost in a fair queue. At least 1.
std::size_t KeysOfCommand(std::string_view command);

// Returns the key that `command` is likely to change: the key of a put, or of a put that starts a
// transaction's success branch. Looks inside envelopes. The result points into `command`, which may be any
// bytes, and is empty if there is no such key. A prefetch hint: no response may depend on it.
std::string_view KeyOfCommand(std::string_view command);

}  // namespace cairn::kv
