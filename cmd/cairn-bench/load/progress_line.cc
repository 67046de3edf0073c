#include "cmd/cairn-bench/load/progress_line.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cstdio>
#include <utility>

namespace cairn::bench {
namespace {

constexpr const char* kClearLine = "\r\033[K";

}  // namespace

ProgressLine::ProgressLine(std::string title)
    : title_(std::move(title)), terminal_(isatty(STDERR_FILENO) == 1) {}

ProgressLine::~ProgressLine() {
  if (terminal_) fmt::print(stderr, "{}", kClearLine);
}

void ProgressLine::Show(Clock::duration at, std::int64_t succeeded, std::int64_t failed) {
  if (!terminal_) return;
  const std::chrono::duration<double> now = at;
  const std::chrono::duration<double> since = at - last_;
  const double rate =
      since.count() > 0 ? static_cast<double>(succeeded - last_succeeded_) / since.count() : 0;
  fmt::print(stderr, "{}{} {:.0f} s: {:.0f} a second, {} errors", kClearLine, title_, now.count(), rate,
             failed);
  last_ = at;
  last_succeeded_ = succeeded;
}

}  // namespace cairn::bench
