#pragma once

#include <chrono>
#include <deque>
#include <vector>

namespace cairn::jepsen {

// A crashed member may lack what it applied in this much time before the crash.
constexpr std::chrono::milliseconds kMaxRollback{2000};

// Records when one member may return to an older state, and how far. The caller supplies the clock.
class RollbackLog {
 public:
  using Time = std::chrono::steady_clock::time_point;
  // Between `start` and `end`, the member may lose what it has shown from `since` on.
  struct Rollback {
    Time since;
    Time start;
    Time end;
  };

  void Started(Time now);
  // The member ran unimpaired for `time` after `from`. Only such time counts towards kMaxRollback.
  void Worked(Time from, std::chrono::milliseconds time);
  void Crashed(Time now) { rollbacks_.push_back({.since = durable_, .start = now, .end = now}); }
  // The node's volume was damaged, wiped or replaced by an older copy.
  void LostData(Time start, Time end) { rollbacks_.push_back({.since = {}, .start = start, .end = end}); }

  const std::vector<Rollback>& rollbacks() const { return rollbacks_; }

 private:
  struct Work {
    Time from;
    std::chrono::milliseconds before;  // The value of worked_ at that time.
  };

  Time durable_;  // What the member showed before this time survives a crash.
  std::chrono::milliseconds worked_{0};
  std::deque<Work> recent_;  // Those after durable_.
  std::vector<Rollback> rollbacks_;
};

}  // namespace cairn::jepsen
