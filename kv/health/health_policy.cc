#include "kv/health/health_policy.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "raft/base/sabotage.h"

namespace cairn::kv::health {
namespace {

using std::chrono::seconds;

constexpr seconds kReportLifetime{5};
constexpr seconds kRecoveryTime{5};
constexpr seconds kTransferInterval{1};
constexpr int kMuchBetter = 4;
// Starvation that follows another leader's within this time has moved with the leadership.
constexpr seconds kStarvationMovesWithin{7};
constexpr seconds kOverloadMemory{60};
constexpr seconds kMaxBackoff{1800};

}  // namespace

void HealthPolicy::Backoff::Extend(Time now) {
  const bool recurs = delay.count() > 0 && now - last < 2 * kMaxBackoff;
  delay = recurs ? std::min(2 * delay, kMaxBackoff) : kPriorityDelay;
  last = now;
}

void HealthPolicy::AddSample(Sample sample, const raft::GroupStatus& status, bool serves) {
  now_ = sample.time;
  monitor_.Add(std::move(sample));
  std::erase_if(peers_, [&](const auto& peer) { return now_ - peer.second.time > kReportLifetime; });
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
  if (starved_leader && now_ < overloaded_until_) overloaded_until_ = now_ + kOverloadMemory;
  if (leader_changed || !serves || symptom_)
    stable_from_ =
        std::max(stable_from_, now_ + (own_.degraded() ? after_degradation_.delay : kPriorityDelay));

  own_.mutable_header()->set_member_id(status.self.value());
  own_.set_cluster(status.cluster.value());
  own_.set_serves(serves);
  own_.set_symptom(symptom_ ? symptom_->text : "");
  own_.set_longest_stall_ms(static_cast<std::uint64_t>(monitor_.longest_recent_stall().count()));
  own_.set_cpu_delay_us(static_cast<std::uint64_t>(monitor_.cpu_delay().count()));
  own_.set_starved_leader(starved_leader);
  own_.set_stable(now_ >= stable_from_);
}

void HealthPolicy::AddReport(const v1::HealthReport& report) {
  const raft::NodeId id{report.header().member_id()};
  peers_[id] = {.report = report, .time = now_};
  if (id == leader_) leader_is_preferred_ = report.priority() >= own_.priority();
  if (report.starved_leader() && !symptom_)
    overloaded_until_ = std::max(overloaded_until_, now_ + kStarvationMovesWithin);
}

const v1::HealthReport* HealthPolicy::ReportOf(raft::NodeId peer) const {
  const auto found = peers_.find(peer);
  return found == peers_.end() ? nullptr : &found->second.report;
}

bool HealthPolicy::IsPreferred(const v1::HealthReport& peer) const {
  return own_.stable() && peer.stable() && peer.priority() > own_.priority() &&
         now_ >= after_priority_transfer_.last + after_priority_transfer_.delay;
}

// A follower announces its priority, and the leader then asks for all the others.
bool HealthPolicy::wants_reports() const {
  if (symptom_) return true;
  if (!is_leader_) return is_voter_ && own_.stable() && own_.priority() > 0 && !leader_is_preferred_;
  return std::ranges::any_of(peers_, [&](const auto& peer) { return IsPreferred(peer.second.report); });
}

bool HealthPolicy::IsAlike(const v1::HealthReport& peer) const {
  if (!has_symptom_) return false;
  return symptom_->is_starvation()
             ? peer.cpu_delay_us() >= own_.cpu_delay_us() / kMuchBetter
             : std::cmp_greater_equal(peer.longest_stall_ms(), symptom_->stall.count() / kMuchBetter);
}

bool HealthPolicy::IsMuchBetter(const v1::HealthReport& peer) const {
  if (Sabotaged("degrade-without-comparing")) return true;
  return peer.serves() && peer.symptom().empty() && !IsAlike(peer);
}

bool HealthPolicy::IsOutlier(const raft::MemberConfig& config) const {
  if (is_leader_ && symptom_->is_starvation() && now_ < overloaded_until_) return false;
  // Under equal CPU limits, starvation would move from follower to follower with the clients.
  const bool recurs =
      after_degradation_.delay > kPriorityDelay && now_ - after_degradation_.last < kMaxBackoff;
  if (!is_leader_ && symptom_->is_starvation() && !own_.degraded() && recurs) return false;
  int better = 0;
  int alike = 0;
  for (const auto& [id, peer] : peers_) {
    const bool is_outdated = peer.time < symptom_since_ && !own_.degraded();
    if (!config.IsVoter(id) || peer.report.degraded() || is_outdated) continue;
    if (IsMuchBetter(peer.report)) {
      ++better;
    } else if (IsAlike(peer.report)) {
      ++alike;
    }
  }
  // At least one member always stays ready.
  return own_.degraded() ? better > 0 : better > alike;
}

std::optional<raft::NodeId> HealthPolicy::ChooseSuccessor(const ClusterView& view) const {
  std::optional<std::tuple<std::int64_t, raft::Index, raft::NodeId>> best;
  for (const raft::FollowerStatus& follower : view.raft.followers) {
    const v1::HealthReport* const report = ReportOf(follower.id);
    if (report == nullptr || !std::ranges::binary_search(view.raft.config.voters, follower.id) ||
        !IsInSync(view, follower.id) || std::ranges::count(view.raft.lost_acknowledged, follower.id) > 0 ||
        !(own_.degraded() ? IsMuchBetter(*report) : IsPreferred(*report)))
      continue;
    best = std::max(best, std::optional(std::tuple(report->priority(), follower.match, follower.id)));
  }
  return best ? std::optional(std::get<raft::NodeId>(*best)) : std::nullopt;
}

HealthPolicy::Decision HealthPolicy::Decide(const ClusterView& view) {
  const bool degraded = symptom_ && (has_symptom_ || now_ < degraded_until_) && IsOutlier(view.raft.config);
  if (degraded && !own_.degraded()) after_degradation_.Extend(now_);
  own_.set_degraded(degraded);
  Decision decision;
  if (degraded) {
    if (has_symptom_) degraded_until_ = now_ + kRecoveryTime;
    monitor_.ForgetRecentStalls();
    decision.level =
        has_symptom_ && symptom_->blocks_requests ? Degradation::Level::kStalled : Degradation::Level::kSlow;
    decision.cause = symptom_->text;
  }
  if (now_ >= next_transfer_) decision.transfer_to = ChooseSuccessor(view);
  if (decision.transfer_to) {
    // A transfer holds writes, so a failed one is not repeated at once.
    next_transfer_ = now_ + kTransferInterval;
    if (!degraded) after_priority_transfer_.Extend(now_);
  }
  return decision;
}

}  // namespace cairn::kv::health
