#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "kv/apply/divergence_detector.h"
#include "kv/model/alarm.h"
#include "kv/model/command.h"
#include "kv/model/member_health.h"
#include "kv/store/digest.h"
#include "raft/base/types.h"
#include "raft/replica/group.h"

namespace cairn::kv {

struct StateComparisonOptions {
  raft::NodeId self;
  // Time between the reports of an unconfirmed copy, and of the leader while there are writes. Bounds how
  // long a diverged member serves.
  std::chrono::milliseconds interval{1000};
  // How long to wait for missing reports when digests differ and none has a majority.
  std::chrono::milliseconds timeout{5000};
};

// Proposes digest reports and acts on the DivergenceDetector's findings. A member in the minority marks
// itself corrupt; without a majority, the CORRUPT alarm is raised and no member is quarantined. Also reports
// this member's corruption state until the replicated state matches it.
//
// Step() is called from one thread; proposal callbacks run on others.
class StateComparison {
 public:
  using Clock = std::chrono::steady_clock;
  struct State {
    std::function<StateDigest()> digest;
    std::function<std::shared_ptr<const Alarms>()> alarms;  // As applied on this member.
    std::function<bool()> is_unconfirmed_copy = [] { return false; };
  };

  // The arguments must outlive all proposals (ReplicaRuntime::Stop).
  StateComparison(raft::Group& group, const DivergenceDetector& detector, CorruptionState& corruption_state,
                  State state, const StateComparisonOptions& options)
      : group_(group),
        detector_(detector),
        corruption_state_(corruption_state),
        state_(std::move(state)),
        options_(options) {}

  // Call a few times a second. At most one proposal is in flight.
  void Step(Clock::time_point now);

 private:
  // Both return whether they proposed an entry.
  bool ReportCorruptionState();
  bool RaiseCorrupt();
  void Report(const DigestReport& report);
  void ReportPeriodically(Clock::time_point now);
  void Propose(CommandKind kind, const std::string& body);

  raft::Group& group_;
  const DivergenceDetector& detector_;
  CorruptionState& corruption_state_;
  const State state_;
  const StateComparisonOptions options_;
  Clock::time_point next_report_;
  std::optional<raft::Index> last_reported_;
  std::optional<Clock::time_point> undecided_since_;
  // Shared with the proposal's callback, which may outlive this object.
  const std::shared_ptr<std::atomic<bool>> in_flight_ = std::make_shared<std::atomic<bool>>(false);
};

}  // namespace cairn::kv
