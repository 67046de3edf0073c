#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>

#include "kv/model/revision.h"
#include "kv/space/compaction_schedule.h"
#include "raft/replica/group.h"

namespace cairn::kv {

// Proposes compactions on the leader, following a CompactionSchedule. Step() is called from one thread;
// proposal callbacks run on others.
class AutoCompaction {
 public:
  // `current` returns the applied revision. It and `group` must outlive all proposals (ReplicaRuntime::Stop).
  // `is_suspended` is asked only while this member leads, and may be empty.
  AutoCompaction(raft::Group& group, std::function<Revision()> current, const Retention& retention,
                 std::chrono::steady_clock::time_point start, std::function<bool()> is_suspended = nullptr,
                 CompactionSchedule::FindByAge find_by_age = nullptr)
      : group_(group),
        current_(std::move(current)),
        is_suspended_(std::move(is_suspended)),
        schedule_(retention, start, std::move(find_by_age)),
        progress_(std::make_shared<Progress>()) {}

  // To be called a few times a second.
  void Step(std::chrono::steady_clock::time_point now);

 private:
  // Shared with the proposal's callback, which may outlive this object.
  struct Progress {
    absl::Mutex mu;
    bool waiting ABSL_GUARDED_BY(mu) = false;                    // A proposal is in flight.
    std::optional<Revision> compacted ABSL_GUARDED_BY(mu) = {};  // Not yet passed to the schedule.
  };

  void Propose(Revision revision);

  raft::Group& group_;
  const std::function<Revision()> current_;
  const std::function<bool()> is_suspended_;
  CompactionSchedule schedule_;
  const std::shared_ptr<Progress> progress_;
};

}  // namespace cairn::kv
