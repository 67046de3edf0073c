#pragma once

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>

#include "cmd/cairnctl/cli/command_context.h"
#include "kv/model/progress.h"

namespace cairn::ctl {

// Prints a line to standard error every second, and cancels the operation once `stop` is requested.
inline kv::Progress ProgressLines(CommandContext& context, std::stop_token stop = {}) {
  using Clock = std::chrono::steady_clock;
  return [&context, stop = std::move(stop), last = Clock::now()](std::string_view step, std::uint64_t done,
                                                                 std::uint64_t total) mutable {
    if (stop.stop_requested()) return absl::CancelledError("interrupted");
    if (const Clock::time_point now = Clock::now(); now - last >= std::chrono::seconds(1)) {
      last = now;
      context.Err(fmt::format("{}: {}%\n", step, done < total ? 100 * done / total : 99));
    }
    return absl::OkStatus();
  };
}

// Redraws one line of standard error if that is a terminal, and erases it when destroyed.
class ProgressBar {
 public:
  // `step` must outlive it. A total of 0 draws nothing.
  ProgressBar(std::string_view step, std::uint64_t total)
      : step_(step), total_(isatty(STDERR_FILENO) != 0 ? total : 0) {}
  ~ProgressBar() {
    if (total_ != 0) std::fputs("\r\x1b[K", stderr);
  }
  ProgressBar(const ProgressBar&) = delete;
  ProgressBar& operator=(const ProgressBar&) = delete;

  void Show(std::uint64_t done) {
    if (total_ == 0 || std::chrono::steady_clock::now() < next_) return;
    next_ = std::chrono::steady_clock::now() + std::chrono::milliseconds(100);
    const std::uint64_t percent = 100 * std::min(done, total_) / total_;
    std::fputs(fmt::format("\r{} [{:<25}] {:>3}%", step_, std::string(percent / 4, '#'), percent).c_str(),
               stderr);
  }

 private:
  const std::string_view step_;
  const std::uint64_t total_;
  std::chrono::steady_clock::time_point next_;
};

}  // namespace cairn::ctl
