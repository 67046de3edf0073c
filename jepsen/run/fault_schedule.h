#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <chrono>
#include <fstream>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "jepsen/history/operation.h"
#include "jepsen/nemesis/nemesis.h"
#include "jepsen/run/fault_deck.h"
#include "jepsen/run/log_monitor.h"
#include "jepsen/run/progress.h"
#include "jepsen/run/restore_check.h"
#include "jepsen/run/selection.h"
#include "jepsen/workload/workload.h"

namespace cairn::jepsen {

// Writes faults.jsonl (docs/formats/history.md). Main thread only.
class FaultLog {
 public:
  static absl::StatusOr<std::unique_ptr<FaultLog>> Create(const std::string& path);

  // Records a fault that has ended.
  void Write(std::string_view fault, const FaultRecord& record, Nanoseconds start, Nanoseconds end);

  std::size_t count() const { return spans_.size(); }
  // The kinds that were injected, and did not miss.
  [[nodiscard]] const std::set<std::string, std::less<>>& injected() const { return injected_; }
  // Places a moment among the faults: "during pause (n1 paused)", "0.2 s after kill (n2 killed)".
  [[nodiscard]] std::string Around(Nanoseconds time) const;
  // "flush hit: 2, vote missed: 1".
  std::string Outcomes() const;

 private:
  explicit FaultLog(std::ofstream file) : file_(std::move(file)) {}

  struct Span {
    Nanoseconds start = 0;
    Nanoseconds end = 0;
    std::string name;
  };

  std::ofstream file_;
  std::vector<Span> spans_;
  std::map<std::string, int> outcomes_;
  std::set<std::string, std::less<>> injected_;
};

// Whether a fault that `request` stands for has been injected.
bool IsMet(const Selection::Request& request, const FaultLog& log);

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
    std::function<bool()> is_cut_short = [] { return false; };  // Then no further fault begins.
  };

  // With no kinds in `selection`, only the load runs.
  FaultSchedule(Parts parts, Selection selection, std::uint64_t seed)
      : parts_(std::move(parts)), selection_(std::move(selection)), rng_(seed) {}

  // Returns once `time` has passed, each request of the selection is met or has missed several times, and the
  // last fault is healed. An error means that the cluster misbehaved or did not recover.
  absl::Status Run(std::chrono::seconds time);

 private:
  struct Fault {
    const NemesisKind* kind;
    std::unique_ptr<Nemesis> nemesis;
    FaultRecord record;
    Nanoseconds start = 0;
  };

  absl::Status Rest();  // The time without faults before a round.
  absl::Status RunRound(const FaultDeck::Round& round);
  absl::Status Begin(const NemesisKind& kind, bool at_leader);
  absl::Status End(Fault& fault);
  absl::Status EndAll();
  // Sleeps while checking for server exits and violations in the logs.
  absl::Status MonitorFor(std::chrono::milliseconds time);
  void ShowActiveFaults();

  const Parts parts_;
  const Selection selection_;
  Rng rng_;
  std::vector<Fault> faults_;  // The active faults.
};

}  // namespace cairn::jepsen
