#include "jepsen/run/progress.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cstdio>
#include <utility>

#include "jepsen/run/options.h"

namespace cairn::jepsen {

ProgressPrinter::ProgressPrinter(const Recorder& recorder, std::chrono::seconds total)
    : recorder_(recorder),
      total_(total),
      on_terminal_(isatty(STDERR_FILENO) != 0),
      thread_("torture-report", [this] { Loop(); }) {}

ProgressPrinter::~ProgressPrinter() {
  {
    const absl::MutexLock lock(&mu_);
    stop_ = true;
  }
  thread_.Stop();
  if (on_terminal_) fmt::print(stderr, "\r\033[K");
}

void ProgressPrinter::SetStatus(std::string what) {
  const absl::MutexLock lock(&mu_);
  what_ = std::move(what);
}

void ProgressPrinter::Loop() {
  const absl::Duration interval = on_terminal_ ? absl::Milliseconds(500) : absl::Seconds(10);
  std::int64_t last = 0;
  while (true) {
    std::string what;
    {
      const absl::MutexLock lock(&mu_);
      if (mu_.AwaitWithTimeout(absl::Condition(&stop_), interval)) return;
      what = what_;
    }
    const std::int64_t ok = recorder_.counts().ok;
    Print(what, ok - std::exchange(last, ok), absl::ToChronoMilliseconds(interval));
  }
}

void ProgressPrinter::Print(const std::string& what, std::int64_t since_last,
                            std::chrono::duration<double> time) const {
  const Recorder::Counts counts = recorder_.counts();
  const std::int64_t seconds = recorder_.Now() / 1'000'000'000;
  const std::string total =
      total_ == kNoTimeLimit ? "" : fmt::format(" of {}:{:02}", total_.count() / 60, total_.count() % 60);
  fmt::print(stderr, "{}{}:{:02}{}  {} done, {:.0f}/s; {} failed, {} unknown | {}{}",
             on_terminal_ ? "\r" : "", seconds / 60, seconds % 60, total, counts.ok,
             static_cast<double>(since_last) / time.count(), counts.failed, counts.unknown, what,
             on_terminal_ ? "\033[K" : "\n");
}

}  // namespace cairn::jepsen
