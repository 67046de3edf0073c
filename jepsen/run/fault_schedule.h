#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <chrono>
#include <fstream>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "jepsen/history/operation.h"
#include "jepsen/nemesis/nemesis.h"
#include "jepsen/run/log_monitor.h"
#include "jepsen/run/progress.h"
#include "jepsen/run/restore_check.h"
#include "jepsen/workload/workload.h"

namespace cairn::jepsen {

// Writes faults.jsonl (docs/formats/history.md). Main thread only.
class FaultLog {
 public:
  static absl::StatusOr<std::unique_ptr<FaultLog>> Create(const std::string& path);

  // Records a fault that has ended.
  void Write(std::string_view fault, const FaultRecord& record, Nanoseconds start, Nanoseconds end);

  std::size_t count() const { return count_; }
  // "flush hit: 2, vote missed: 1".
  std::string Outcomes() const;

 private:
  explicit FaultLog(std::ofstream file) : file_(std::move(file)) {}

  std::ofstream file_;
  std::size_t count_ = 0;
  std::map<std::string, int> outcomes_;
};

// Injects rounds of up to three overlapping faults, with pauses in between. The seed determines their kinds
// and durations. Main thread only.
class FaultSchedule {
 public:
  struct Parts {  // All must outlive the schedule.
    TortureCluster& cluster;
    Recorder& recorder;
    FaultLog& log;
    ProgressPrinter& progress;
    LogMonitor& monitor;
    RestoreCheck& restore_check;
    const std::vector<std::unique_ptr<Workload>>& workloads;
    // Only cairn promises to resume a join that a fault interrupted.
    bool overlap_member_changes = true;
  };

  // With no `kinds`, only the load runs.
  FaultSchedule(const Parts& parts, std::vector<const NemesisKind*> kinds, std::uint64_t seed)
      : parts_(parts), kinds_(std::move(kinds)), rng_(seed) {}

  // Returns once `time` has passed and the last fault is healed. An error means that the cluster misbehaved
  // or did not recover.
  absl::Status Run(std::chrono::seconds time);

 private:
  struct Fault {
    const NemesisKind* kind;
    std::unique_ptr<Nemesis> nemesis;
    FaultRecord record;
    Nanoseconds start = 0;
  };

  bool CanOverlap(Layer a, Layer b) const;
  std::vector<const NemesisKind*> Draw();
  absl::Status Begin(const NemesisKind& kind);
  absl::Status End(Fault& fault);
  absl::Status EndAll();
  // Sleeps while checking for server exits and violations in the logs.
  absl::Status MonitorFor(std::chrono::milliseconds time);
  void ShowActiveFaults();

  const Parts parts_;
  const std::vector<const NemesisKind*> kinds_;
  Rng rng_;
  std::vector<Fault> faults_;  // The active faults.
};

}  // namespace cairn::jepsen
