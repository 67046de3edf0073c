#pragma once

#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>

namespace cairn {

// Whether the environment variable CAIRN_SABOTAGE enables this deliberate bug. Only the copies that
// replacements.py writes for the sabotage build include this header.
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

}  // namespace cairn
