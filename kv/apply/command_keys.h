#pragma once

#include <cstddef>
#include <string_view>

namespace cairn::kv {

// Estimates from its bytes how many keys a command touches, for its cost in a fair queue. At least 1.
std::size_t KeysOfCommand(std::string_view command);

}  // namespace cairn::kv
