#pragma once

#include <cstdint>
#include <string>

#include "cmd/cairn-bench/operation/operation.h"

namespace cairn::bench {

// Shows a load's progress on one terminal line. Prints nothing unless stderr is a terminal.
class ProgressLine {
 public:
  explicit ProgressLine(std::string title);
  ~ProgressLine();  // Clears the line.

  ProgressLine(const ProgressLine&) = delete;
  ProgressLine& operator=(const ProgressLine&) = delete;

  // `at` is the time since measuring began. Shows the rate since the previous call.
  void Show(Clock::duration at, std::int64_t succeeded, std::int64_t failed);

 private:
  const std::string title_;
  const bool terminal_;
  Clock::duration last_{0};
  std::int64_t last_succeeded_ = 0;
};

}  // namespace cairn::bench
