#include "kv/lease/expiry.h"

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "cairn/command.pb.h"
#include "kv/model/command.h"
#include "raft/base/probe.h"
#include "raft/replica/cluster_clock.h"

namespace cairn::kv {

std::vector<LeaseId> ExpiryOrder::Next(const LeaseTable& leases, ClusterTime time) {
  std::vector<LeaseId> due = NextInPass(leases, time);
  if (!due.empty()) return due;
  due = leases.DueBy(time, kMaxPassEntries * per_entry_ + postponed_.size());
  std::erase_if(due, [this](LeaseId id) { return postponed_.contains(id); });
  if (due.size() < kMinPassEntries * per_entry_) {
    due.resize(std::min(due.size(), per_entry_));
    return due;
  }
  pass_ = std::move(due);
  std::ranges::sort(pass_, std::greater());
  return NextInPass(leases, time);
}

std::vector<LeaseId> ExpiryOrder::NextInPass(const LeaseTable& leases, ClusterTime time) {
  std::vector<LeaseId> due;
  for (; !pass_.empty() && due.size() < per_entry_; pass_.pop_back()) {
    const std::optional<GrantedLease> lease = leases.Find(pass_.back());
    if (lease && lease->deadline <= time && !postponed_.contains(pass_.back())) due.push_back(pass_.back());
  }
  // The entry may fail, or leave some of them for the next one.
  pass_.insert(pass_.end(), due.rbegin(), due.rend());
  return due;
}

using std::chrono::steady_clock;

namespace {

// Near a deadline, cluster time lags by this and the wait for the next Step().
constexpr std::chrono::milliseconds kMinClockInterval{75};
// A leader change or a restart loses the time since the last entry. These two bound that (ADR 8).
constexpr std::chrono::milliseconds kMaxClockInterval{5000};
constexpr std::uint64_t kClockIntervalsUntilDeadline = 50;
static_assert(kMaxClockInterval < std::chrono::milliseconds(raft::ClusterClock::kMaxIdleMs));

constexpr std::chrono::seconds kPostponement{1};  // Of a lease whose keys do not fit.

struct Due {
  std::vector<LeaseId> leases;
  std::vector<SessionId> sessions;
  [[nodiscard]] bool none() const { return leases.empty() && sessions.empty(); }
};

}  // namespace

class LeaseExpiry::Proposer : public std::enable_shared_from_this<LeaseExpiry::Proposer> {
 public:
  Proposer(raft::Group& group, std::function<LeaseState()> state, const LeaseExpiryOptions& options)
      : group_(group), state_(std::move(state)), options_(options), order_(options.leases_per_entry) {}

  void Step(steady_clock::time_point now) {
    const raft::GroupStatus status = group_.status();
    if (!status.is_leader()) return;
    if (std::exchange(term_, status.term) != status.term) elected_at_ = now;
    const LeaseState state = state_();
    if (state.leases->size() == 0 && state.sessions->size() == 0) return;
    if (now - resumed_at_ >= kPostponement) {
      resumed_at_ = now;
      absl::MutexLock lock(&mu_);
      order_.Resume();
    }
    const Due due = FindDue(state);
    if (due.none() && !ClusterTimeIsStale(state, now)) return;
    {
      absl::MutexLock lock(&mu_);
      if (closed_ || in_flight_) return;
      in_flight_ = true;
    }
    Propose(due);
  }

  // Stops further use of `group_` and `state_`.
  void Close() {
    absl::MutexLock lock(&mu_);
    closed_ = true;
  }

 private:
  [[nodiscard]] Due FindDue(const LeaseState& state) {
    const auto grace = static_cast<std::uint64_t>(kLeaseGrace.count());
    if (state.expiry_suspended || state.time.value() < grace) return {};
    const ClusterTime by{state.time.value() - grace};
    absl::MutexLock lock(&mu_);
    return {.leases = order_.Next(*state.leases, by),
            .sessions = state.sessions->DueBy(by, options_.leases_per_entry)};
  }

  // Whether an entry is needed to advance cluster time. Runs on Step()'s thread.
  [[nodiscard]] bool ClusterTimeIsStale(const LeaseState& state, steady_clock::time_point now) {
    if (state.time != seen_time_ || !seen_at_) {
      seen_time_ = state.time;
      seen_at_ = now;
    }
    if (!state.expiry_suspended && !state.leases->DueBy(state.time, 1).empty())
      return true;  // In its grace period.
    const auto age = std::chrono::duration_cast<std::chrono::milliseconds>(now - *seen_at_);
    if (age < std::min(kMinClockInterval, options_.election_timeout / 4)) return false;
    // The interval doubles after an election, so that time also passes under short-lived leaders.
    if (age >= kMaxClockInterval || age >= *seen_at_ - elected_at_) return true;
    const auto after = [&](std::uint64_t ages) {
      return ClusterTime{state.time.value() + ages * static_cast<std::uint64_t>(age.count())};
    };
    // No client waits for a session to end, so its deadline may be late.
    return !state.leases->DueBy(after(kClockIntervalsUntilDeadline), 1).empty() ||
           !state.sessions->DueBy(after(1), 1).empty();
  }

  // REQUIRES: the caller has set `in_flight_`.
  void Propose(const Due& due) {
    v1::ExpireLeases body;
    body.mutable_ids()->Reserve(static_cast<int>(due.leases.size()));
    std::vector<std::shared_ptr<void>> claims;
    for (const LeaseId id : due.leases) {
      LeaseExpiryOptions::SpaceClaim claim = options_.claim_space(id);
      if (!claim) {
        absl::MutexLock lock(&mu_);
        order_.Postpone(id);
        continue;
      }
      if (*claim != nullptr) claims.push_back(*std::move(claim));
      body.add_ids(id.value());
    }
    const bool all_wait = body.ids().empty() && !due.leases.empty();
    for (const SessionId id : due.sessions) body.add_sessions(id.value());
    // The entry may leave leases with many keys for the next one, or move the time past a grace period.
    group_.Propose(EncodeCommand(CommandKind::kLeaseExpire, body.SerializeAsString(), options_.wall_clock()),
                   [self = shared_from_this(), claims = std::move(claims),
                    all_wait](absl::StatusOr<std::unique_ptr<raft::ApplyResult>> result) {
                     self->OnProposalDone(result.ok() && !all_wait);
                   });
  }

  // Runs on the applier or replica thread. After an error, the next Step() retries.
  void OnProposalDone(bool more) {
    {
      absl::MutexLock lock(&mu_);
      more = more && !closed_;
      in_flight_ = more;
    }
    if (!more) return;
    const Due due = FindDue(state_());
    if (!due.none()) {
      CAIRN_PROBE("lease_expiry_goes_on");
      return Propose(due);
    }
    absl::MutexLock lock(&mu_);
    in_flight_ = false;
  }

  raft::Group& group_;
  const std::function<LeaseState()> state_;
  const LeaseExpiryOptions options_;
  raft::Term term_;
  steady_clock::time_point elected_at_;
  steady_clock::time_point resumed_at_;
  ClusterTime seen_time_;                            // Used only by Step()'s thread.
  std::optional<steady_clock::time_point> seen_at_;  // When Step() first saw `seen_time_`.
  absl::Mutex mu_;
  ExpiryOrder order_ ABSL_GUARDED_BY(mu_);
  bool in_flight_ ABSL_GUARDED_BY(mu_) = false;
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
};

LeaseExpiry::LeaseExpiry(raft::Group& group, std::function<LeaseState()> state,
                         const LeaseExpiryOptions& options)
    : proposer_(std::make_shared<Proposer>(group, std::move(state), options)) {}

LeaseExpiry::~LeaseExpiry() { proposer_->Close(); }

void LeaseExpiry::Step(steady_clock::time_point now) { proposer_->Step(now); }

}  // namespace cairn::kv
