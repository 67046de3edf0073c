#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/status/status.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <optional>
#include <variant>
#include <vector>

#include "raft/replica/metrics.h"
#include "raft/replica/ports.h"
#include "raft/replica/runtime/inline_executor.h"
#include "raft/thread/thread.h"

namespace cairn::raft {

// The applier thread. It merges the batches that arrived while it was busy into one StateMachine::Apply().
// The replica bounds the queue: it rejects proposals and drops appends while the apply backlog is full.
//
// While the thread sleeps, a small batch is applied by the network thread that has committed it, which saves
// a wake-up. The store may block that thread, so the two then swap: from the next tick until the batch is
// done, the applier thread runs the other's event loop.
class ApplyWorker final : public ApplyPort, private BlockingWork {
 public:
  // `machine` must outlive Stop().
  ApplyWorker(StateMachine& machine, ReplicaMetrics& metrics) : machine_(machine), metrics_(metrics) {}
  ~ApplyWorker() override;  // Calls Stop().

  // Call once. `events` must outlive Stop().
  void Start(ReplicaEvents& events);
  // Drains the queue and joins the thread. Returns the first error, which OnFatal() also got. Idempotent.
  absl::Status Stop();

  // Call at each tick of the replica.
  void Tick();
  // Whether the next tick must be on time, since a batch may be applied inline until then.
  [[nodiscard]] bool needs_ticks() const { return ticks_needed_.load(std::memory_order_relaxed) > 0; }

  void Apply(std::vector<ApplyItem> items) override;
  void Install(std::unique_ptr<SnapshotSink> sink) override;
  void Discard(std::unique_ptr<SnapshotSink> sink) override;
  void StartFlush() override;

 private:
  struct FlushTask {};
  struct DiscardTask {
    std::unique_ptr<SnapshotSink> sink;
  };
  using Task = std::variant<std::vector<ApplyItem>, std::unique_ptr<SnapshotSink>, DiscardTask, FlushTask>;

  // A batch that another thread applies. The applier thread takes no task meanwhile.
  struct InlineApply {
    std::vector<ApplyItem> items;
    const StandIn* stand_in = nullptr;  // Set while the batch is being applied.
    std::chrono::steady_clock::time_point began = {};
    bool overdue = false;
    bool standing_in = false;  // The applier thread is in `stand_in`.
  };

  void Add(Task task);
  bool TryScheduleInline(std::vector<ApplyItem>& items);
  void RunInline(const StandIn& stand_in) override;
  void Loop();
  bool Take(std::vector<Task>& tasks);
  void StandInOnce() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void RunOrAbandon(std::vector<Task>& tasks);
  absl::Status RunTasks(std::vector<Task>& tasks);
  absl::Status ApplyBatch(std::vector<ApplyItem>& items);
  // Fails the pending items in `tasks` with kStopped.
  void Abandon(std::vector<Task>& tasks);

  StateMachine& machine_;
  ReplicaMetrics& metrics_;
  ReplicaEvents* events_ = nullptr;
  Thread thread_;
  std::atomic<int> ticks_needed_{0};
  // Owned by the thread that applies. `mutex_` orders them.
  absl::Status failure_;
  bool last_batch_was_quick_ = false;

  absl::Mutex mutex_;
  absl::CondVar arrived_;
  std::vector<Task> waiting_ ABSL_GUARDED_BY(mutex_);
  std::optional<InlineApply> inline_ ABSL_GUARDED_BY(mutex_);
  absl::CondVar stood_in_;
  bool asleep_ ABSL_GUARDED_BY(mutex_) = false;  // No thread applies, and none has been woken.
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace cairn::raft
