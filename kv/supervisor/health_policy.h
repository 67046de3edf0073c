#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "cairn/member_health.pb.h"
#include "kv/model/member_health.h"
#include "kv/supervisor/step.h"
#include "kv/supervisor/timing.h"

namespace cairn::kv::supervisor {

// One look at a member's counters.
struct Sample {
  struct Duty {
    const char* name = nullptr;  // A literal. Null: it has no work.
    std::uint64_t progress = 0;  // Changes when it completes some.
    bool blocks_requests = true;
    std::chrono::milliseconds timeout = Timing::kStall;
  };

  Time time = {};
  std::vector<Duty> duties = {};    // Always in the same order; of several stalls, the first is reported.
  std::uint64_t timer_wakeups = 0;  // This and the following are totals since the start.
  std::chrono::microseconds timer_delay = {};
  std::chrono::microseconds cpu_time = {};
  std::int64_t time_slices = 0;  // Of the threads that serve requests, and how long those waited for them.
  std::chrono::microseconds run_queue_wait = {};
};

struct Symptom {
  std::string text;
  std::chrono::milliseconds stall = {};  // 0: the member lacks CPU time.
  bool blocks_requests = false;

  [[nodiscard]] bool is_starvation() const { return stall.count() == 0; }
};

// Finds stalls and CPU starvation in a member's own samples. Reads no clock; not thread-safe.
class ProgressMonitor {
 public:
  void Add(Sample sample);  // About every Timing::kTick.

  [[nodiscard]] std::optional<Symptom> symptom() const;
  // These two values are what other members compare their symptoms with.
  [[nodiscard]] std::chrono::milliseconds longest_recent_stall() const;
  [[nodiscard]] std::chrono::microseconds cpu_delay() const;

  // A stall that only this member had is no measure for the others.
  void ForgetRecentStalls() { recent_stalls_.clear(); }

 private:
  struct CpuWindow {
    std::chrono::microseconds mean_delay;
    double cores;
  };

  void AddCpuWindow(const Sample& sample);

  Sample last_;
  std::vector<std::chrono::milliseconds> stalls_;        // By duty.
  std::deque<std::chrono::milliseconds> recent_stalls_;  // The longest of each sample.
  Sample window_start_;
  std::deque<CpuWindow> windows_;
};

// Decides whether this member is degraded, and which peers are better or preferred
// (docs/internals/membership.md).
class HealthPolicy {
 public:
  explicit HealthPolicy(std::int64_t priority) { own_.set_priority(priority); }

  // Sets Acts::level. Returns false while a round of reports is in flight.
  bool Run(const Step& step, std::optional<Sample> sample);
  void OnReport(const v1::HealthReport& report);  // For each that the view takes.
  void OnPriorityTransfer() { after_priority_transfer_.Extend(now_); }

  [[nodiscard]] const v1::HealthReport& own_report() const { return own_; }
  [[nodiscard]] bool is_starved() const { return symptom_ && symptom_->is_starvation(); }
  // Null without a recent one.
  [[nodiscard]] const v1::HealthReport* ReportOf(const PeerView& peers, raft::NodeId id) const;
  [[nodiscard]] bool IsMuchBetter(const v1::HealthReport& peer) const;
  [[nodiscard]] bool IsPreferred(const v1::HealthReport& peer) const;

 private:
  struct Round {
    Time began;
    bool is_in_flight = true;
  };
  // As of the end of the last round.
  struct Lag {
    raft::Index applied = {};
    bool lags = false;      // This member's peers had committed more.
    bool is_stuck = false;  // The member also lagged a round earlier, and has applied nothing since.
  };

  void AddSample(Sample sample, const Facts& facts);
  [[nodiscard]] bool WantsReports(const PeerView& peers) const;
  bool CollectReports(const Step& step);
  void Decide(const Step& step);
  [[nodiscard]] bool IsAlike(const v1::HealthReport& peer) const;
  [[nodiscard]] bool IsOutlier(const raft::MemberConfig& config, const PeerView& peers) const;

  ProgressMonitor monitor_;
  v1::HealthReport own_;
  Time now_;  // Of the last sample.
  std::optional<Round> round_;
  Lag lag_;
  Degradation::Level level_ = Degradation::Level::kNone;
  std::optional<Symptom> symptom_;  // The last one stays while the member is degraded.
  bool has_symptom_ = false;
  Time symptom_since_;
  Time degraded_until_;
  Time overloaded_until_;  // Until then, starvation counts as the load of any leader.

  raft::Term term_;
  std::optional<raft::NodeId> leader_;
  bool is_leader_ = false;
  bool is_voter_ = false;
  bool leader_is_preferred_ = false;
  Time stable_from_;
  // A delay that doubles while its cause recurs within an hour.
  struct Backoff {
    void Extend(Time now);

    Timing::Duration delay{0};
    Time last = {};
  };
  Backoff after_degradation_;
  Backoff after_priority_transfer_;
};

}  // namespace cairn::kv::supervisor
