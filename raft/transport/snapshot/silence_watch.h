#pragma once

#include <chrono>
#include <optional>

#include "raft/transport/grpc/completion_loop.h"

namespace cairn::raft {

// A stream's idle timeout. A busy loop may have unprocessed input when a timer fires, so one idle check is
// not enough. The timeout takes two in a row, between which the loop handles its input. Use and destroy only
// on the loop's thread.
class SilenceWatch {
 public:
  explicit SilenceWatch(CompletionLoop& loop) : loop_(loop) {}
  ~SilenceWatch() { Stop(); }
  SilenceWatch(const SilenceWatch&) = delete;
  SilenceWatch& operator=(const SilenceWatch&) = delete;

  // Starts or restarts the timer. `on_idle` runs at most once, after 1 to 1.5 times `limit` without Touch().
  void Start(std::chrono::milliseconds limit, CompletionLoop::Task on_silence);

  // Records peer activity, or a local delay that must not count as idle time.
  void Heard() { heard_ = true; }

  void Stop();

 private:
  void LookLater();
  void Look();

  CompletionLoop& loop_;
  std::chrono::milliseconds between_looks_{0};
  CompletionLoop::Task on_silence_;
  std::optional<CompletionLoop::Timer> timer_;  // Set while watching.
  bool heard_ = false;                          // Since the last check.
  int quiet_looks_ = 0;                         // In a row.
};

}  // namespace cairn::raft
