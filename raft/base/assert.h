#pragma once

#include <fmt/format.h>

#include <string>

namespace cairn {

// Prints the condition, source location and detail, then aborts.
[[noreturn]] void AssertionFailed(const char* condition, const char* file, int line,
                                  const std::string& detail);

}  // namespace cairn

// Checks an internal invariant, in every build. External input must be validated instead. Put the values in
// the message: CAIRN_ASSERT(from > commit_, "from={} commit={}", from, commit_).
#define CAIRN_ASSERT(condition, ...)                                                           \
  do {                                                                                         \
    if (!(condition)) [[unlikely]] {                                                           \
      ::cairn::AssertionFailed(#condition, __FILE__, __LINE__, ::fmt::format("" __VA_ARGS__)); \
    }                                                                                          \
  } while (false)
