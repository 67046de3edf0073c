#pragma once

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <string>
#include <string_view>

namespace cairn::ctl {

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
