#include "kv/node/supervision/progress_sampler.h"

#include <chrono>
#include <ctime>
#include <utility>

#include "raft/log/full_disk.h"

namespace cairn::kv::node {
namespace {

std::chrono::microseconds ProcessCpuTime() {
  timespec time{};
  clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time);
  return std::chrono::seconds(time.tv_sec) + std::chrono::microseconds(time.tv_nsec / 1000);
}

}  // namespace

supervisor::Sample ProgressSampler::Take(const raft::GroupStatus& status, supervisor::Time now) {
  const raft::ReplicaMetrics& metrics = member_.replica.metrics();
  // A flush covers at least what was applied at the sample before it.
  if (const std::uint64_t flushes = metrics.snapshot_points; std::exchange(flushes_, flushes) != flushes)
    flush_target_ = applied_;
  applied_ = status.applied;
  const raft::Index flushed = member_.database().state_machine().flushed().index;
  const RunQueueMeter::Totals queue = run_queue_.Read();
  const supervisor::Timing timing{.election = member_.settings.election_timeout};
  return {
      .time = now,
      .duties = {{.name = files::WaitingCall().empty() ? nullptr : "a write that waits for disk space",
                  .blocks_requests = false},
                 {.name = status.log_waits_since ? "writing the log" : nullptr,
                  .progress = status.log_waits_since.value_or(0),
                  .blocks_requests = false,  // The others commit, and it applies what it has not written.
                  .timeout = timing.log_stall()},
                 {.name = status.applied < status.commit ? "applying entries" : nullptr,
                  .progress = status.applied.value()},
                 {.name = status.flush_overdue ? "flushing the store" : nullptr, .progress = flushed.value()},
                 {.name = flushed < flush_target_ ? "flushing the store" : nullptr,
                  .progress = flushed.value(),
                  .blocks_requests = false,
                  .timeout = supervisor::Timing::kFlushStall},
                 {.name = member_.jobs.job(), .progress = member_.jobs.entries(), .blocks_requests = false}},
      .timer_wakeups = metrics.timer_wakeups,
      .timer_delay = std::chrono::microseconds(metrics.timer_delay_micros.load()),
      .cpu_time = ProcessCpuTime(),
      .time_slices = queue.time_slices,
      .run_queue_wait = std::chrono::duration_cast<std::chrono::microseconds>(queue.wait)};
}

}  // namespace cairn::kv::node
