#pragma once

#include <chrono>
#include <optional>

#include "raft/transport/grpc/completion_loop.h"

namespace cairn::raft {

// A stream's idle timeout. A busy loop may have unprocessed input when a timer fires, so one idle check is
// not enough. The timeout takes two in a row, between which the loop handles its input. Use and destroy only
// on the loop's thread.
class IdleTimer {
 public:
  explicit IdleTimer(CompletionLoop& loop) : loop_(loop) {}
  ~IdleTimer() { Stop(); }
  IdleTimer(const IdleTimer&) = delete;
  IdleTimer& operator=(const IdleTimer&) = delete;

  // Starts or restarts the timer. `on_idle` runs at most once, after 1 to 1.5 times `limit` without Touch().
  void Start(std::chrono::milliseconds limit, CompletionLoop::Task on_idle);

  // Records peer activity, or a local delay that must not count as idle time.
  void Touch() { active_ = true; }

  void Stop();

 private:
  void ScheduleCheck();
  void Check();

  CompletionLoop& loop_;
  std::chrono::milliseconds check_interval_{0};
  CompletionLoop::Task on_idle_;
  std::optional<CompletionLoop::Timer> timer_;  // Set while watching.
  bool active_ = false;                         // Since the last check.
  int idle_checks_ = 0;                         // In a row.
};

}  // namespace cairn::raft
