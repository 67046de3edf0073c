#include "kv/lease/renewals.h"

#include <algorithm>
#include <optional>

#include "cairn/command.pb.h"
#include "kv/lease/slack.h"
#include "kv/model/command.h"
#include "raft/base/probe.h"

namespace cairn::kv {
namespace {

using Response = v1::LeaseCallResponse;

// Each entry costs every member a sync, and a logged deadline is late by up to this.
constexpr std::uint64_t kEntryIntervalMs = 275;
constexpr int kMaxLeasesPerEntry = 16'384;

// The longest time that a call waits for the log. The rest of kLeaseGrace is left for the round trip.
constexpr std::uint64_t kLogWaitMs = 500;
constexpr std::uint64_t kQuickCommitMs = 50;
// A series is a period in which calls keep waiting for the log, as when a client renews many leases one after
// the other. It ends once no call has waited for this long. ShouldWait() waits less in a long series.
constexpr std::uint64_t kSeriesPauseMs = 1000;
constexpr std::uint64_t kLongSeriesMs = 5000;

// A response that lacks no more than this has the whole TTL, thanks to kLeaseGrace.
constexpr std::uint64_t kToleranceMs = 100;

}  // namespace

std::vector<Renewals::Call> Renewals::Respond(Turn& turn, const LeaseState& state) {
  tail_.Update(turn.applied, turn.unapplied);
  const auto age = [&] { return turn.now.value() - uncommitted_.front().second.value(); };
  for (; !uncommitted_.empty() && uncommitted_.front().first <= turn.commit; uncommitted_.pop_front())
    commit_ms_ = age();
  if (!uncommitted_.empty()) commit_ms_ = std::max(commit_ms_, age());

  if (turn.now.value() - series_.last > kSeriesPauseMs) series_.first = series_.last = turn.now.value();
  if (!waiting_.empty()) series_.last = turn.now.value();

  std::vector<Call> responses;
  const auto respond = [&](Request& request) {
    Response response = Decide(request, turn, *state.leases);
    // The table cannot back a promise while etcd is followed or the CORRUPT alarm is raised.
    if (state.expiry_suspended) response.set_result(Response::USE_LOG);
    if (ShouldWait(request, response, turn.now)) return false;
    // A call may have waited for the term's first commit. The certain time counts from the end of that wait,
    // but the calling member counts from when it sent the call, so the wait is added.
    if (const auto arrived = request.call.arrived)
      response.set_certain_ms(response.certain_ms() + request.began.value() - arrived->value());
    responses.emplace_back(std::move(request.call)).body = response.SerializeAsString();
    return true;
  };
  const std::tuple position(turn.commit, turn.applied, turn.now.value() / kQuickCommitMs);
  if (std::exchange(decided_at_, position) != position) std::erase_if(waiting_, respond);
  for (Call& call : turn.calls) {
    v1::LeaseCall body;
    if (!body.ParseFromString(call.body)) body.Clear();  // No lease has the ID 0.
    Request request{.call = std::move(call),
                    .id = LeaseId{body.id()},
                    .renews = body.renew(),
                    .began = turn.now,
                    .time = turn.time};
    const bool logs = request.renews && !state.expiry_suspended &&
                      !tail_.IsRenewedAt(request.id, turn.time) &&
                      (tail_.Names(request.id) || state.leases->Find(request.id));
    if (logs) unlogged_.insert_or_assign(request.id, turn.time);
    if (respond(request)) continue;
    is_awaited_ |= logs;
    waiting_.push_back(std::move(request));
  }
  return responses;
}

// Decides how much time is certain for a lease: the lesser of what this leader will honour, and what a later
// one would, whichever renewals it lacks. Say that the TTL and the slack are 10 s, and the logged deadline is
// at 10 s. A renewal at 8 s gets the whole TTL. One at 14 s gets 6 s while it is not committed, because no
// later leader would keep the lease beyond 20 s.
//
// The result is UNDECIDED while the table may be outdated (LeaseTail::IsChanging()). The applier changes the
// table concurrently, but only by entries that are committed and still in `tail_`.
Response Renewals::Decide(const Request& request, const Turn& turn, const LeaseTable& leases) const {
  Response response;
  if (tail_.IsChanging(request.id, turn.commit)) return response;
  const std::optional<GrantedLease> found = leases.Find(request.id);
  response.set_result(found ? Response::EXISTS : Response::MISSING);
  if (!found) return response;
  const auto [lease, honoured_ms] = tail_.Find(request.id, *found, turn.commit, request.time);
  ClusterTime end = EndOf(lease, elected_);
  if (const auto renewal = unlogged_.find(request.id); renewal != unlogged_.end())
    end = std::max(end, ClusterTime{renewal->second.value() + TtlMs(lease)});
  response.set_ttl(lease.ttl_seconds);
  response.set_certain_ms(std::min(honoured_ms, MsUntil(end, request.time)));
  return response;
}

// Decides whether a call waits for the log, for at most 500 ms, or gets `response` now. An undecided call
// waits. So does a renewal that the slack does not cover, unless commits take 500 ms or more, because etcd
// always responds with the granted TTL. A lease of an hour that is renewed after 20 minutes is certain for
// 40.5 minutes at once, and for the whole hour after the commit.
//
// But a client that renews many leases one after the other would lose some if each waited for a slow disk. So
// once a series of waits has lasted 5 s, a lease with less than half of its TTL certain waits only if commits
// take less than 50 ms.
bool Renewals::ShouldWait(const Request& request, const Response& response, raft::MonotonicTime now) const {
  if (now.value() - request.began.value() >= kLogWaitMs) return false;
  if (response.result() != Response::EXISTS) return response.result() == Response::UNDECIDED;
  const auto ttl_ms = static_cast<std::uint64_t>(response.ttl()) * 1000;
  if (!request.renews || response.certain_ms() + kToleranceMs >= ttl_ms) return false;
  CAIRN_PROBE("lease_renewal_exceeds_the_slack");
  if (response.certain_ms() < 1000) return true;  // The member would only ask again.
  const bool is_behind = response.certain_ms() < ttl_ms / 2 && series_.last - series_.first >= kLongSeriesMs;
  return commit_ms_ < (is_behind ? kQuickCommitMs : kLogWaitMs);
}

// Logs the renewals that have gathered. Each entry costs every member a sync, so they are normally logged
// together every 275 ms: 1,000 renewals a second take fewer than four entries. They are logged sooner if the
// leader is about to leave, or if a call waits for one of them and no earlier renewal entry is uncommitted.
void Renewals::Append(const Turn& turn) {
  if (unlogged_.empty() || turn.log_is_full) return;
  if (turn.now < next_entry_at_ && !turn.is_leaving && !(is_awaited_ && uncommitted_.empty())) return;
  while (!unlogged_.empty()) {
    v1::RenewLeases body;
    auto end = unlogged_.begin();
    for (; end != unlogged_.end() && body.ids_size() < kMaxLeasesPerEntry; ++end)
      body.add_ids(end->first.value());
    const auto index =
        turn.append(EncodeCommand(CommandKind::kLeaseRenew, body.SerializeAsString()), nullptr);
    if (!index) return;
    uncommitted_.emplace_back(*index, turn.now);
    unlogged_.erase(unlogged_.begin(), end);
  }
  is_awaited_ = false;
  next_entry_at_ = raft::MonotonicTime{turn.now.value() + kEntryIntervalMs};
}

}  // namespace cairn::kv
