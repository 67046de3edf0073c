#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <memory>
#include <mutex>
#include <span>
#include <variant>
#include <vector>

#include "raft/log/segmented_log.h"
#include "raft/replica/metrics.h"
#include "raft/replica/ports.h"
#include "raft/thread/thread.h"

namespace cairn::raft {

// The log writer thread. It does group commit without a timer: all queued writes become one write and one
// fdatasync, and those that arrive meanwhile form the next group.
//
// The replica bounds the queue with ReplicaOptions::max_unpersisted_bytes. Raft's flow control cannot: a
// majority may commit without this disk, and a leader with a full window still sends one append per
// heartbeat.
class LogWorker final : public LogPort {
 public:
  LogWorker(std::unique_ptr<SegmentedLog> log, ReplicaMetrics& metrics);
  ~LogWorker() override;  // Calls Stop().

  // Call once. `events` must outlive Stop().
  void Start(ReplicaEvents& events);
  // Drains the queue and joins the thread. Returns any write error, since the caller may no longer receive
  // OnFatal(). Idempotent.
  absl::Status Stop();

  // Whether none of the recent writes took under a millisecond. A lack of CPU time delays only some. Any
  // thread.
  [[nodiscard]] bool is_slow() const { return slow_writes_ >= kWritesUntilSlow; }

  void Write(LogWrite write) override;
  void Reset(EntryId base, WriteNumber number) override;
  void ReleaseUpTo(Index index) override;
  void SetCommitted(EntryId id) override;

 private:
  static constexpr std::uint64_t kWritesUntilSlow = 64;

  struct ResetTask {
    EntryId base;
    WriteNumber number;
  };
  struct ReleaseTask {
    Index index;
  };
  using Task = std::variant<LogWrite, ResetTask, ReleaseTask>;

  void Add(Task task);
  void Loop();
  // Why the thread woke up.
  enum class Wake { kTasks, kIdle, kStop };
  enum class IdleWork { kSteps, kCommitSync, kNone };
  Wake Take(std::vector<Task>& tasks);
  absl::Status RunTasks(std::vector<Task>& tasks);
  absl::Status WriteGroup(std::span<const LogWrite> group, std::size_t bytes);
  absl::Status Prepare();
  absl::Status RunIdleStep();
  absl::Status MaybeTrimSpares();

  std::unique_ptr<SegmentedLog> log_;  // Writer thread only.
  ReplicaMetrics& metrics_;
  ReplicaEvents* events_ = nullptr;
  Thread thread_;
  std::atomic<std::uint64_t> slow_writes_{0};         // Since the last quick one.
  std::size_t written_since_prepared_ = 0;            // Bytes. Writer thread only.
  std::size_t written_since_trim_ = 0;                // Bytes. Writer thread only.
  std::chrono::steady_clock::time_point next_trim_;   // Writer thread only.
  IdleWork idle_work_ = IdleWork::kSteps;             // Writer thread only.
  std::chrono::steady_clock::time_point last_write_;  // Writer thread only.
  EntryId passed_commit_;                             // To the log. Writer thread only.
  absl::Status failure_;                              // Writer thread only, until it is joined.

  // Not absl::Mutex: see inbox.h.
  std::mutex mutex_;  // Guards all that follows.
  std::condition_variable arrived_;
  std::vector<Task> waiting_;
  bool asleep_ = false;
  bool idle_steps_done_ = false;  // No idle step is about to pick up a commit.
  EntryId committed_;
  bool stopping_ = false;
};

}  // namespace cairn::raft
