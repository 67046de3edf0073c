#include "kv/lease/lease_clock.h"

#include <utility>

namespace cairn::kv {
namespace {

// The intervals between entries that only record the time. The minimum exceeds the interval of renewal
// entries, so a leader with steady renewals appends no such entries.
constexpr std::uint64_t kMinIntervalMs = 300;
constexpr std::uint64_t kMaxIntervalMs = 5000;
constexpr std::uint64_t kIntervalsUntilDeadline = 50;
constexpr std::uint64_t kFirstIntervalMs = 75;

}  // namespace

// Decides whether cluster time passes. A lease must not run out while its holder cannot renew it, so time
// passes only while the log takes entries, and the leader has applied them all or hears from a quorum. It
// also stops when entries have waited for 6 s and none was applied. Leases can be renewed without a commit,
// but sessions cannot, and neither can the lease of a client that writes before it renews.
bool LeaseClock::TimePasses(const Turn& turn) {
  if (std::exchange(applied_, turn.applied) != turn.applied || turn.unapplied.empty())
    progressed_at_ = turn.now;
  return !turn.log_is_full && turn.now.value() - progressed_at_.value() <= kMaxStallMs &&
         (turn.heard_quorum || turn.unapplied.empty());
}

// Decides whether an idle leader appends an entry only to record the time. The next leader continues from the
// last entry's time, so an election extends every lease and session by that entry's age. But each entry costs
// a sync, so the interval is a fiftieth of the time to the earliest lease deadline, between 300 ms and 5 s.
// With that deadline 100 s away, the next entry comes after 2 s. Without leases and sessions, none does.
bool LeaseClock::NeedsEntry(const Turn& turn, const LeaseState& state) const {
  if (!turn.unapplied.empty() || turn.time.value() < state.time.value() + kFirstIntervalMs) return false;
  if (state.leases->size() == 0 && state.sessions->size() == 0) return false;
  const std::uint64_t age = turn.time.value() - state.time.value();
  // After an election the interval starts at 75 ms and doubles, so that time also passes under short-lived
  // leaders.
  if (age >= kMaxIntervalMs || elected_.value() + age >= state.time.value()) return true;
  const ClusterTime near{state.time.value() + kIntervalsUntilDeadline * age};
  return age >= kMinIntervalMs && !state.leases->DueBy(near, 1).empty();
}

}  // namespace cairn::kv
