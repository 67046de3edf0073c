#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "kv/supervisor/timing.h"

namespace cairn::kv::supervisor {

// One look at a member's counters.
struct Sample {
  struct Duty {
    const char* name = nullptr;  // A literal. Null: it has no work.
    std::uint64_t progress = 0;  // Changes when it completes some.
    bool blocks_requests = true;
    std::chrono::milliseconds timeout = Timing::kStall;
  };

  Time time = {};
  std::vector<Duty> duties = {};    // Always in the same order; of several stalls, the first is reported.
  std::uint64_t timer_wakeups = 0;  // This and the following are totals since the start.
  std::chrono::microseconds timer_delay = {};
  std::chrono::microseconds cpu_time = {};
  std::int64_t time_slices = 0;  // Of the threads that serve requests, and how long those waited for them.
  std::chrono::microseconds run_queue_wait = {};
};

struct Symptom {
  std::string text;
  std::chrono::milliseconds stall = {};  // 0: the member lacks CPU time.
  bool blocks_requests = false;

  [[nodiscard]] bool is_starvation() const { return stall.count() == 0; }
};

// Finds stalls and CPU starvation in a member's own samples. Reads no clock; not thread-safe.
class ProgressMonitor {
 public:
  void Add(Sample sample);  // About every Timing::kTick.

  [[nodiscard]] std::optional<Symptom> symptom() const;
  // These two values are what other members compare their symptoms with.
  [[nodiscard]] std::chrono::milliseconds longest_recent_stall() const;
  [[nodiscard]] std::chrono::microseconds cpu_delay() const;

  // A stall that only this member had is no measure for the others.
  void ForgetRecentStalls() { recent_stalls_.clear(); }

 private:
  struct CpuWindow {
    std::chrono::microseconds mean_delay;
    double cores;
  };

  void AddCpuWindow(const Sample& sample);

  Sample last_;
  std::vector<std::chrono::milliseconds> stalls_;        // By duty.
  std::deque<std::chrono::milliseconds> recent_stalls_;  // The longest of each sample.
  Sample window_start_;
  std::deque<CpuWindow> windows_;
};

}  // namespace cairn::kv::supervisor
