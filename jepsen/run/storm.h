#pragma once

#include <absl/status/status.h>

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "jepsen/nemesis/nemesis.h"
#include "jepsen/run/fault_log.h"
#include "jepsen/run/log_monitor.h"
#include "jepsen/run/progress.h"
#include "jepsen/workload/recorder.h"

namespace cairn::jepsen {

// One fault after the other, sometimes several at once, with pauses in between; which, when and for how long
// is drawn from the seed. Main thread only.
class Storm {
 public:
  struct Parts {  // All outlive it.
    Cluster& cluster;
    Recorder& recorder;
    FaultLog& log;
    Progress& progress;
    LogMonitor& monitor;
    // Only cairn promises to resume a join that a fault interrupted.
    bool overlap_member_changes = true;
  };

  // `kinds`: which faults; none: there is only the load.
  Storm(const Parts& parts, std::vector<const NemesisKind*> kinds, std::uint64_t seed)
      : parts_(parts), kinds_(std::move(kinds)), rng_(seed) {}

  // Until the time is up and the last fault has been taken back. An error means that the cluster did
  // something that no fault excuses, or did not come back.
  absl::Status Rage(std::chrono::seconds time);

 private:
  struct Fault {
    const NemesisKind* kind;
    std::unique_ptr<Nemesis> nemesis;
    Strike strike;
    Nanoseconds start = 0;
  };

  bool GoTogether(Layer a, Layer b) const;
  std::vector<const NemesisKind*> Draw();
  absl::Status Begin(const NemesisKind& kind);
  absl::Status EndAll();
  // As Pause(), and looks whether a server has ended.
  absl::Status Watch(std::chrono::milliseconds time);
  void Tell();

  const Parts parts_;
  const std::vector<const NemesisKind*> kinds_;
  Rng rng_;
  std::vector<Fault> faults_;  // Those that are on.
};

}  // namespace cairn::jepsen
