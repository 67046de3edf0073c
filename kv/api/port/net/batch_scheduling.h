#pragma once

#include <chrono>
#include <cstddef>

namespace cairn::kv::api {

// Runs a network thread as SCHED_BATCH while many requests are in flight. If all cores are busy, the thread
// then no longer preempts the sender of a packet, and handles many packets per wake-up. With few requests in
// flight, that wait would only add latency. Belongs to the thread that updates it.
class BatchScheduling {
 public:
  using Clock = std::chrono::steady_clock;
  static constexpr std::size_t kMinInFlight = 32;  // On one poller.
  static constexpr std::chrono::milliseconds kLinger{100};

  // Any thread. The load is process-wide, because the threads of the peer port cannot see requests.
  static void ReportInFlight(std::size_t requests, Clock::time_point now);
  // For a new thread, which may have inherited the policy from a network thread.
  static void ResetThread();

  BatchScheduling();
  // A system call only when the policy changes.
  void Update(Clock::time_point now);
  void operator()() { Update(Clock::now()); }

 private:
  bool enabled_;  // False if the operator chose a policy, or the kernel rejects ours.
  bool batch_ = false;
};

}  // namespace cairn::kv::api
