#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/status/status.h>
#include <absl/synchronization/mutex.h>

#include <memory>
#include <variant>
#include <vector>

#include "raft/replica/metrics.h"
#include "raft/replica/ports.h"
#include "raft/thread/thread.h"

namespace cairn::raft {

// The applier thread. It merges the batches that arrived while it was busy into one StateMachine::Apply().
// The replica bounds the queue: it rejects proposals and drops appends while the apply backlog is full.
class ApplyWorker final : public ApplyPort {
 public:
  // `machine` must outlive Stop().
  ApplyWorker(StateMachine& machine, ReplicaMetrics& metrics) : machine_(machine), metrics_(metrics) {}
  ~ApplyWorker() override;  // Calls Stop().

  // Call once. `events` must outlive Stop().
  void Start(ReplicaEvents& events);
  // Drains the queue and joins the thread. Returns the first error, which OnFatal() also got. Idempotent.
  absl::Status Stop();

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

  void Add(Task task);
  void Loop();
  bool Take(std::vector<Task>& tasks);
  absl::Status RunTasks(std::vector<Task>& tasks);
  absl::Status ApplyBatch(std::vector<ApplyItem>& items);
  // Fails the pending items in `tasks` with kStopped.
  void Abandon(std::vector<Task>& tasks);

  StateMachine& machine_;
  ReplicaMetrics& metrics_;
  ReplicaEvents* events_ = nullptr;
  Thread thread_;
  absl::Status failure_;  // Owned by the thread until it is joined.

  absl::Mutex mutex_;
  absl::CondVar arrived_;
  std::vector<Task> waiting_ ABSL_GUARDED_BY(mutex_);
  bool asleep_ ABSL_GUARDED_BY(mutex_) = false;
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace cairn::raft
