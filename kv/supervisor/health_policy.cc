#include "kv/supervisor/health_policy.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <utility>

#include "raft/base/assert.h"

namespace cairn::kv::supervisor {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

constexpr std::size_t kRecentSamples = Timing::kStable / Timing::kTick;
constexpr std::size_t kCpuWindows = 5;
constexpr int kStarvedWindows = 4;  // A single pause is no starvation.
// A process that uses this many cores is not starved. Its threads are late because of its own load, which
// would move with the leadership.
constexpr double kBusyCores = 0.4;

}  // namespace

void ProgressMonitor::Add(Sample sample) {
  if (last_.time == Time()) last_ = window_start_ = sample;
  CAIRN_ASSERT(sample.duties.size() == last_.duties.size(), "duties={}", sample.duties.size());
  // While the whole process was paused, no duty could run.
  const auto elapsed =
      std::min(std::chrono::duration_cast<milliseconds>(sample.time - last_.time), 2 * Timing::kTick);
  stalls_.resize(sample.duties.size());
  milliseconds longest{0};
  for (std::size_t i = 0; i < stalls_.size(); ++i) {
    const Sample::Duty& now = sample.duties[i];
    const Sample::Duty& before = last_.duties[i];
    const bool waits = now.name != nullptr && before.name != nullptr && now.progress == before.progress;
    stalls_[i] = waits ? stalls_[i] + elapsed : milliseconds(0);
    longest = std::max(longest, stalls_[i]);
  }
  recent_stalls_.push_back(longest);
  if (recent_stalls_.size() > kRecentSamples) recent_stalls_.pop_front();
  AddCpuWindow(sample);
  last_ = std::move(sample);
}

void ProgressMonitor::AddCpuWindow(const Sample& sample) {
  const std::chrono::duration<double> length = sample.time - window_start_.time;
  const auto wakeups = static_cast<std::int64_t>(sample.timer_wakeups - window_start_.timer_wakeups);
  if (length < Timing::kCpuWindow || wakeups == 0) return;
  // Timers show quotas and pauses. Beside busy processes, the scheduler favours a thread that mostly sleeps.
  microseconds delay = (sample.timer_delay - window_start_.timer_delay) / wakeups;
  if (const std::int64_t slices = sample.time_slices - window_start_.time_slices; slices > 0)
    delay = std::max(delay, (sample.run_queue_wait - window_start_.run_queue_wait) / slices);
  windows_.push_back({.mean_delay = delay, .cores = (sample.cpu_time - window_start_.cpu_time) / length});
  if (windows_.size() > kCpuWindows) windows_.pop_front();
  window_start_ = sample;
}

std::optional<Symptom> ProgressMonitor::symptom() const {
  std::optional<Symptom> stall;
  for (std::size_t i = 0; i < stalls_.size(); ++i) {
    const Sample::Duty& duty = last_.duties[i];
    if (stalls_[i] < duty.timeout) continue;
    if (!stall) {
      stall = {.text = fmt::format("{} has made no progress for {} s", duty.name, stalls_[i].count() / 1000),
               .stall = stalls_[i]};
    }
    stall->blocks_requests |= duty.blocks_requests;
  }
  if (stall) return stall;
  const auto starved = std::ranges::count_if(windows_, [](const CpuWindow& window) {
    return window.mean_delay >= Timing::kStarvedDelay && window.cores < kBusyCores;
  });
  if (starved < kStarvedWindows) return std::nullopt;
  return Symptom{.text = fmt::format("the process lacks CPU time, and its threads run {} ms late",
                                     cpu_delay().count() / 1000)};
}

milliseconds ProgressMonitor::longest_recent_stall() const {
  return recent_stalls_.empty() ? milliseconds(0) : std::ranges::max(recent_stalls_);
}

microseconds ProgressMonitor::cpu_delay() const {
  if (windows_.empty()) return microseconds(0);
  std::vector<CpuWindow> sorted(windows_.begin(), windows_.end());
  std::ranges::sort(sorted, {}, &CpuWindow::mean_delay);
  return sorted[sorted.size() / 2].mean_delay;
}

namespace {

constexpr int kMuchBetter = 4;
constexpr std::uint64_t kMaxUnappliedToServe = 20000;

}  // namespace

void HealthPolicy::Backoff::Extend(Time now) {
  const bool recurs = delay.count() > 0 && now - last < Timing::kBackoffMemory;
  delay = recurs ? std::min(2 * delay, Timing::kBackoffMemory / 2) : Timing::kStable;
  last = now;
}

void HealthPolicy::AddSample(Sample sample, const Facts& facts) {
  const raft::GroupStatus& status = facts.raft;
  const bool serves = status.leader && !facts.is_corrupt &&
                      status.commit.value() - status.applied.value() <= kMaxUnappliedToServe;
  now_ = sample.time;
  monitor_.Add(std::move(sample));
  const bool leader_changed = status.term != term_ || status.leader != leader_;
  term_ = status.term;
  leader_ = status.leader;
  is_leader_ = status.is_leader();
  is_voter_ = status.config.IsVoter(status.self);
  if (leader_changed) leader_is_preferred_ = false;

  const std::optional<Symptom> symptom = monitor_.symptom();
  if (!std::exchange(has_symptom_, symptom.has_value()) && symptom) symptom_since_ = now_;
  if (symptom || !own_.degraded()) symptom_ = symptom;
  const bool starved_leader = is_leader_ && symptom && symptom->is_starvation();
  if (starved_leader && now_ < overloaded_until_) overloaded_until_ = now_ + Timing::kOverloadMemory;
  if (leader_changed || !serves || symptom_)
    stable_from_ =
        std::max(stable_from_, now_ + (own_.degraded() ? after_degradation_.delay : Timing::kStable));

  own_.set_serves(serves);
  own_.set_symptom(symptom_ ? symptom_->text : "");
  own_.set_longest_stall_ms(static_cast<std::uint64_t>(monitor_.longest_recent_stall().count()));
  own_.set_cpu_delay_us(static_cast<std::uint64_t>(monitor_.cpu_delay().count()));
  own_.set_starved_leader(starved_leader);
  own_.set_stable(now_ >= stable_from_);
}

void HealthPolicy::OnReport(const v1::HealthReport& report) {
  const raft::NodeId id{report.header().member_id()};
  if (id == leader_) leader_is_preferred_ = report.priority() >= own_.priority();
  if (report.starved_leader() && !symptom_)
    overloaded_until_ = std::max(overloaded_until_, now_ + Timing::kStarvationMoves);
}

const v1::HealthReport* HealthPolicy::ReportOf(const PeerView& peers, raft::NodeId id) const {
  const PeerView::Peer* const peer = peers.Find(id);
  return peer == nullptr || now_ - peer->time > Timing::kRefresh ? nullptr : &peer->report.health();
}

bool HealthPolicy::IsPreferred(const v1::HealthReport& peer) const {
  return own_.stable() && peer.stable() && peer.priority() > own_.priority() &&
         now_ >= after_priority_transfer_.last + after_priority_transfer_.delay;
}

// A follower announces its priority, and the leader then asks for all the others.
bool HealthPolicy::WantsReports(const PeerView& peers) const {
  if (symptom_) return true;
  if (!is_leader_) return is_voter_ && own_.stable() && own_.priority() > 0 && !leader_is_preferred_;
  return std::ranges::any_of(peers.all(), [&](const auto& peer) {
    const v1::HealthReport* const report = ReportOf(peers, peer.first);
    return report != nullptr && IsPreferred(*report);
  });
}

bool HealthPolicy::IsAlike(const v1::HealthReport& peer) const {
  if (!has_symptom_) return false;
  return symptom_->is_starvation()
             ? peer.cpu_delay_us() >= own_.cpu_delay_us() / kMuchBetter
             : std::cmp_greater_equal(peer.longest_stall_ms(), symptom_->stall.count() / kMuchBetter);
}

bool HealthPolicy::IsMuchBetter(const v1::HealthReport& peer) const {
  return peer.serves() && peer.symptom().empty() && !IsAlike(peer);
}

// Decides whether this member's symptom makes it degraded. A degraded member sends its clients away, which
// helps only if the others are better. Under an overload or a slow shared disk all have the symptom, and
// degrading them would turn a slow cluster into an unavailable one. So the voters that are much better must
// outnumber those that are alike, which have at least a quarter of this member's stall or delay.
//
// Of three voters, one that has stalled for 4 s is degraded if both others serve without a stall. It is not
// if one of them has recently stalled for 1 s.
bool HealthPolicy::IsOutlier(const raft::MemberConfig& config, const PeerView& peers) const {
  if (is_leader_ && symptom_->is_starvation() && now_ < overloaded_until_) return false;
  // Under equal CPU limits, starvation would move from follower to follower with the clients.
  const bool recurs = after_degradation_.delay > Timing::kStable &&
                      now_ - after_degradation_.last < Timing::kBackoffMemory / 2;
  if (!is_leader_ && symptom_->is_starvation() && !own_.degraded() && recurs) return false;
  int better = 0;
  int alike = 0;
  for (const auto& [id, peer] : peers.all()) {
    const v1::HealthReport* const report = ReportOf(peers, id);
    const bool is_outdated = peer.time < symptom_since_ && !own_.degraded();
    if (report == nullptr || !config.IsVoter(id) || report->degraded() || is_outdated) continue;
    if (IsMuchBetter(*report)) {
      ++better;
    } else if (IsAlike(*report)) {
      ++alike;
    }
  }
  // A degraded member stays so while any voter is much better. Degraded voters do not count, so at least one
  // member always stays ready.
  return own_.degraded() ? better > 0 : better > alike;
}

bool HealthPolicy::CollectReports(const Step& step) {
  if (!round_ || !round_->is_in_flight) {
    if (!WantsReports(step.view) || (round_ && step.now() - round_->began < Timing::kRound)) return true;
    round_ = {.began = step.now()};
  }
  step.CallAllPeers(round_->began);
  if (!step.HasAllResults(round_->began) && step.now() - round_->began < Timing::kHealthReports) return false;
  round_->is_in_flight = false;
  const raft::Index applied = step.facts.raft.applied;
  const auto is_ahead = [&](const auto& peer) {
    return peer.second.report.survey().lineage().committed().index() > applied.value();
  };
  lag_ = {.applied = applied,
          .lags = std::ranges::any_of(step.view.all(), is_ahead),
          .is_stuck = lag_.lags && applied == lag_.applied};
  return true;
}

void HealthPolicy::Decide(const Step& step) {
  const bool degraded =
      symptom_ && (has_symptom_ || now_ < degraded_until_) && IsOutlier(step.facts.raft.config, step.view);
  if (degraded && !own_.degraded()) {
    after_degradation_.Extend(now_);
    step.acts.events.push_back({.is_warning = true,
                                .text = "this member is degraded; its clients should use the others",
                                .evidence = symptom_->text,
                                .evidence_label = "cause"});
  }
  if (!degraded && own_.degraded()) step.acts.events.push_back({.text = "this member is no longer degraded"});
  own_.set_degraded(degraded);
  level_ = Degradation::Level::kNone;
  if (!degraded) return;
  if (has_symptom_) degraded_until_ = now_ + Timing::kRecovery;
  monitor_.ForgetRecentStalls();
  const bool is_blocked = has_symptom_ && (symptom_->blocks_requests || (lag_.is_stuck && !is_starved()));
  level_ = is_blocked ? Degradation::Level::kStalled : Degradation::Level::kSlow;
}

bool HealthPolicy::Run(const Step& step, std::optional<Sample> sample) {
  if (sample) AddSample(*std::move(sample), step.facts);
  const bool has_reports = CollectReports(step);
  if (has_reports) Decide(step);
  step.acts.level = level_;
  if (own_.degraded()) step.acts.degradation = own_.symptom();
  return has_reports;
}

}  // namespace cairn::kv::supervisor
