#include "kv/lease/lessor.h"

#include <algorithm>
#include <vector>

#include "cairn/command.pb.h"
#include "kv/lease/slack.h"
#include "kv/model/command.h"

namespace cairn::kv {
namespace {

// For an overdue lease that waits for an entry or for space.
constexpr std::uint64_t kRetryMs = 100;

}  // namespace

Lessor::Outcome Lessor::Serve(Turn turn) {
  Term& term = term_ ? *term_ : term_.emplace(turn);
  const LeaseState state = options_.state();
  term.has_overdue = !state.expiry_suspended && !state.leases->DueBy(turn.time, 1).empty();
  Outcome outcome{.responses = {}, .time_passes = term.clock.TimePasses(turn)};
  if (!turn.calls.empty() || !idle()) outcome.responses = term.renewals.Respond(turn, state);
  if (state.expiry_suspended || term.queued_from.lock() != state.leases) {
    term.queue = {};
    term.queued_from = state.leases;
  }
  // The table lacks the deadlines of unapplied entries, which are all later than the first one's time.
  ClusterTime due{MsUntil(turn.time, ClusterTime{kLeaseGrace.count()})};
  if (!turn.unapplied.empty()) due = std::min(due, turn.unapplied.front().time);
  const bool needs_time = term.clock.NeedsEntry(turn, state);
  // Expiry comes first, since Renewals::Awaits() knows of no entry from this turn.
  if (term.expiry <= turn.applied && !turn.log_is_full && options_.is_intact())
    Expire(turn, state, due, needs_time && term.renewals.idle());
  term.renewals.Append(turn);
  return outcome;
}

// Appends one entry for the leases and sessions that are due by `time`, which lags by at least the grace
// period. A lease that is past its deadline still waits:
//
// - until EndOf(), because an earlier leader may have promised time that it did not log;
// - while it has an unlogged renewal, or an unapplied entry names it; or
// - until the disk space for deleting its keys is claimed.
//
// Say that a lease has a TTL of 10 s and its deadline at 10 s. It expires at 10.7 s, but under a leader that
// was elected at 8 s, it expires at 18.7 s.
void Lessor::Expire(const Turn& turn, const LeaseState& state, ClusterTime time, bool records_time) {
  Term& term = *term_;
  v1::ExpireLeases body;
  std::vector<std::shared_ptr<void>> claims;
  const auto hold = [&](LeaseId id, const GrantedLease& lease) -> std::optional<ClusterTime> {
    if (const ClusterTime end = EndOf(lease, term.clock.elected()); end > time) return end;
    LessorOptions::SpaceClaim claim = term.renewals.Awaits(id) ? std::nullopt : options_.claim_space(id);
    if (!claim) return ClusterTime{time.value() + kRetryMs};
    if (*claim != nullptr) claims.push_back(*std::move(claim));
    return std::nullopt;
  };
  if (term.has_overdue) {
    for (const LeaseId id : term.queue.Next(*state.leases, time, options_.leases_per_entry, hold))
      body.add_ids(id.value());
  }
  if (!state.expiry_suspended) {
    for (const SessionId id : state.sessions->DueBy(time, options_.leases_per_entry))
      body.add_sessions(id.value());
  }
  if (body.ids().empty() && body.sessions().empty() && !records_time) return;
  const auto index =
      turn.append(EncodeCommand(CommandKind::kLeaseExpire, body.SerializeAsString(), options_.wall_clock()),
                  [claims = std::move(claims)](const auto& /*result*/) {});
  term.expiry = index.value_or(term.expiry);
}

}  // namespace cairn::kv
