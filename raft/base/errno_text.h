#pragma once

#include <string>
#include <system_error>

namespace cairn {

// A thread-safe strerror().
inline std::string ErrnoText(int error) { return std::generic_category().message(error); }

}  // namespace cairn
