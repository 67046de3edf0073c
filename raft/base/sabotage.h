#pragma once

#ifdef CAIRN_SABOTAGE
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>
#endif

namespace cairn {

// Switches for deliberate bugs, which show that the tests detect them (tests/sabotage). In the `sabotage`
// preset, which is never installed, the environment variable CAIRN_SABOTAGE enables one. In every other build
// Sabotaged() is false at compile time.
#ifdef CAIRN_SABOTAGE
inline bool Sabotaged(std::string_view bug) {
  static const std::string chosen = [] {
    const char* name = std::getenv("CAIRN_SABOTAGE");  // NOLINT(concurrency-mt-unsafe): no setenv().
    return std::string(name == nullptr ? "" : name);
  }();
  if (bug != chosen) return false;
  // Printed once, to distinguish an undetected bug from one that was never reached.
  static const int printed = std::fprintf(stderr, "sabotaged: %s\n", chosen.c_str());
  return printed != 0;
}
#else
constexpr bool Sabotaged(const char* /*bug*/) { return false; }
#endif

}  // namespace cairn
