#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <chrono>
#include <string>

#include "jepsen/workload/workload.h"
#include "raft/thread/thread.h"

namespace cairn::jepsen {

// Prints progress to standard error from its own thread: one updating line on a terminal, otherwise a line
// every ten seconds.
class ProgressPrinter {
 public:
  // `recorder` must outlive this object.
  ProgressPrinter(const Recorder& recorder, std::chrono::seconds total);
  ~ProgressPrinter();
  ProgressPrinter(const ProgressPrinter&) = delete;
  ProgressPrinter& operator=(const ProgressPrinter&) = delete;

  // Sets the description of the current activity.
  void SetStatus(std::string what) ABSL_LOCKS_EXCLUDED(mu_);

 private:
  void Loop() ABSL_LOCKS_EXCLUDED(mu_);
  void Print(const std::string& what, std::int64_t since_last, std::chrono::duration<double> time) const;

  const Recorder& recorder_;
  const std::chrono::seconds total_;
  const bool on_terminal_;
  absl::Mutex mu_;
  std::string what_ ABSL_GUARDED_BY(mu_);
  bool stop_ ABSL_GUARDED_BY(mu_) = false;
  Thread thread_;
};

}  // namespace cairn::jepsen
