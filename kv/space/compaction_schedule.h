#pragma once

#include <chrono>
#include <deque>
#include <functional>
#include <optional>

#include "kv/model/retention.h"
#include "kv/model/revision.h"

namespace cairn::kv {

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
  void Compacted(Revision revision);

 private:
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
  std::optional<Revision> last_;  // The last compact revision.
};

}  // namespace cairn::kv
