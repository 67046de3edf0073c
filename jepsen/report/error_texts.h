#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "jepsen/history/operation.h"

namespace cairn::jepsen::report {

struct ErrorText {
  std::string text;  // The first occurrence.
  std::int64_t times = 0;
  Nanoseconds first = 0;
};

// Counts errors by message, ignoring numbers (ports, revisions, seconds). Messages beyond kMaxDistinct are
// counted as "other errors".
class ErrorTexts {
 public:
  static constexpr std::size_t kMaxDistinct = 100;

  void Add(std::string_view text, Nanoseconds at);

  // The most frequent first.
  std::vector<ErrorText> Sorted() const;

 private:
  std::map<std::string, ErrorText, std::less<>> by_shape_;  // Each run of digits becomes '0'.
  std::string shape_;                                       // Buffer reused by Add().
};

}  // namespace cairn::jepsen::report
