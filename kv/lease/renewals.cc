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

// A call waits this long for the log. With its way to the caller, it then still fits into kLeaseGrace.
constexpr std::uint64_t kLogWaitMs = 500;
constexpr std::uint64_t kQuickCommitMs = 50;
// Waits with shorter pauses than this belong to one series.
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
    // Leases may be etcd's, or the table may be corrupt.
    if (state.expiry_suspended) response.set_result(Response::USE_LOG);
    if (ShouldWait(request, response, turn.now)) return false;
    // The member counts from when it asked, but the promise dates from the term's first commit.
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

// The applier changes the table meanwhile, but only by entries that are committed and still in `tail_`.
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

// etcd always responds with the granted TTL, which is worth a commit. But a client that renews many leases
// one after the other would lose some on a slow disk. So in a long series of waits, a lease with half of its
// TTL gone waits only for a quick commit.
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
