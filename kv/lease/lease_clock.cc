#include "kv/lease/lease_clock.h"

#include <utility>

namespace cairn::kv {
namespace {

// An election loses the time since the last entry. The minimum exceeds the interval of renewal entries, which
// therefore replace these.
constexpr std::uint64_t kMinIntervalMs = 300;
constexpr std::uint64_t kMaxIntervalMs = 5000;
constexpr std::uint64_t kIntervalsUntilDeadline = 50;
constexpr std::uint64_t kFirstIntervalMs = 75;

}  // namespace

// Time counts while a client could renew: the log takes entries, and the leader has applied them all or hears
// from a quorum. A stalled log stops it all the same, because sessions need a commit to be renewed, and so do
// clients that write first.
bool LeaseClock::TimePasses(const Turn& turn) {
  if (std::exchange(applied_, turn.applied) != turn.applied || turn.unapplied.empty())
    progressed_at_ = turn.now;
  return !turn.log_is_full && turn.now.value() - progressed_at_.value() <= kMaxStallMs &&
         (turn.heard_quorum || turn.unapplied.empty());
}

bool LeaseClock::NeedsEntry(const Turn& turn, const LeaseState& state) const {
  if (!turn.unapplied.empty() || turn.time.value() < state.time.value() + kFirstIntervalMs) return false;
  if (state.leases->size() == 0 && state.sessions->size() == 0) return false;
  const std::uint64_t age = turn.time.value() - state.time.value();
  // The interval doubles after an election, so that time also passes under short-lived leaders.
  if (age >= kMaxIntervalMs || elected_.value() + age >= state.time.value()) return true;
  const ClusterTime near{state.time.value() + kIntervalsUntilDeadline * age};
  return age >= kMinIntervalMs && !state.leases->DueBy(near, 1).empty();
}

}  // namespace cairn::kv
