#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>

#include "kv/model/retention.h"
#include "kv/model/revision.h"
#include "raft/replica/group.h"

namespace cairn::kv {

enum class HistoryNeed : std::uint8_t {
  kKeepAll,
  kRetention,  // Compact on schedule.
  kUrgent,     // Puts are about to be rejected, so even the retention gives way.
};

// Decides when and to which revision to compact, like etcd's --auto-compaction-mode. It reads no clock.
// Periodic mode samples the revision ten times per period (or per hour, if that is shorter) and compacts to
// the sample from one period ago. Revision mode checks every five minutes.
//
// All members take samples, so a new leader has the history; only the leader acts. Until a process has
// samples for a whole period, it asks the store for the age of its revisions, so a restart does not reset the
// period.
class CompactionSchedule {
 public:
  using Time = std::chrono::steady_clock::time_point;

  // Returns the last revision that is known to have at least this age, or 0.
  using FindByAge = std::function<Revision(std::chrono::milliseconds)>;

  // Without `find_by_age`, the first period begins at `start`.
  CompactionSchedule(const Retention& retention, Time start, FindByAge find_by_age = nullptr);

  // Call more often than the sampling interval, with the applied revision. On the leader, returns the
  // revision to compact to, if one is due. Retries at the next sample unless Compacted() is called.
  std::optional<Revision> Step(Time now, Revision current, bool is_leader);
  // Call after Step() while the need is urgent. In periodic mode, it first returns the retention's revision,
  // and then halves the history that is left every few seconds, down to kShortestHistory.
  std::optional<Revision> StepUrgently(Time now);
  void Compacted(Revision revision);

  // Enough for a watcher to reconnect, and what Kubernetes keeps.
  static constexpr std::chrono::minutes kShortestHistory{5};

 private:
  [[nodiscard]] std::optional<Revision> RevisionOfAge(Time now, std::chrono::milliseconds age) const;
  // The oldest revision that the retention policy keeps.
  [[nodiscard]] std::optional<Revision> TargetRevision(Time now, Revision current) const;
  void AddSample(Revision current);

  const Time start_;
  const FindByAge find_by_age_;
  std::chrono::milliseconds period_{0};  // 0 in revision mode.
  std::chrono::milliseconds step_{0};    // Sampling interval.
  std::chrono::milliseconds pause_{0};   // Minimum time between compactions.
  std::size_t max_samples_ = 0;          // 0 in revision mode.
  std::deque<Revision> samples_;         // Oldest first; spans one period when full.
  std::int64_t revisions_ = 0;           // Revisions to keep; 0 in periodic mode.
  Time next_sample_ = Time::max();       // Stays at max() if all history is kept.
  Time earliest_;                        // Earliest time of the next compaction.
  Time proposed_at_;
  Time next_urgent_step_;
  std::optional<Revision> last_;  // The last compact revision.
};

// Proposes compactions on the leader, following a CompactionSchedule. Step() is called from one thread;
// proposal callbacks run on others.
class AutoCompaction {
 public:
  // `current` returns the applied revision. It and `group` must outlive all proposals (ReplicaRuntime::Stop).
  // `need` is asked only while this member leads. Without it, the retention always applies.
  AutoCompaction(raft::Group& group, std::function<Revision()> current, const Retention& retention,
                 std::chrono::steady_clock::time_point start, std::function<HistoryNeed()> need = nullptr,
                 CompactionSchedule::FindByAge find_by_age = nullptr)
      : group_(group),
        current_(std::move(current)),
        need_(std::move(need)),
        schedule_(retention, start, std::move(find_by_age)),
        progress_(std::make_shared<Progress>()) {}

  // To be called a few times a second. Returns the revision of a compaction that has completed since.
  std::optional<Revision> Step(std::chrono::steady_clock::time_point now);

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
  const std::function<HistoryNeed()> need_;
  CompactionSchedule schedule_;
  const std::shared_ptr<Progress> progress_;
};

}  // namespace cairn::kv
