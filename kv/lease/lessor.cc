#include "kv/lease/lessor.h"

#include <algorithm>

#include "cairn/command.pb.h"
#include "kv/model/command.h"
#include "raft/base/probe.h"

namespace cairn::kv {
namespace {

using Response = v1::LeaseCallResponse;

// A call waits this long for the log. With its way to the caller, it then still fits into kLeaseGrace, and
// into what etcd's Go client has left of a TTL of 2 s when it renews.
constexpr std::uint64_t kLogWaitMs = 500;

// A lease that was renewed this recently needs no commit for a response with its whole TTL. The rest of
// kLeaseGrace is for the response's way to the caller.
constexpr std::uint64_t kFreshMs = 100;

// See Lessor::IsBatchDue().
constexpr std::uint64_t kPauseMs = 50;
constexpr std::size_t kFullBatch = 64;

constexpr std::size_t kMaxLeasesPerEntry = 4096;

std::uint64_t TtlMs(const Response& response) { return static_cast<std::uint64_t>(response.ttl()) * 1000; }

// Whether waiting could not improve the response.
bool IsFinal(const Response& response, bool renews) {
  if (response.result() != Response::EXISTS) return response.result() == Response::MISSING;
  return !renews || response.certain_ms() + kFreshMs >= TtlMs(response);
}

void Respond(raft::LeaderService::Call call, const Response& response,
             std::vector<raft::LeaderService::Call>& responses) {
  responses.emplace_back(std::move(call)).body = response.SerializeAsString();
}

}  // namespace

std::vector<Lessor::Call> Lessor::Serve(Turn turn) {
  tail_.Update(turn.applied, turn.unapplied);
  for (; !uncommitted_.empty() && uncommitted_.front().index <= turn.commit; uncommitted_.pop_front())
    last_delay_ms_ = turn.now.value() - uncommitted_.front().began.value();
  const LeaseState state = state_();
  std::vector<Call> responses;
  for (Call& call : turn.calls) {
    if (!state.expiry_suspended) {
      Accept(std::move(call), turn, *state.leases, responses);
      continue;
    }
    // Leases may be etcd's, or the table may be corrupt.
    Response response;
    response.set_result(Response::USE_LOG);
    Respond(std::move(call), response, responses);
  }
  RespondToWaiting(turn, *state.leases, responses);
  if (IsBatchDue(turn.now)) AppendBatch(turn);
  return responses;
}

void Lessor::Accept(Call call, const Turn& turn, const LeaseTable& leases, std::vector<Call>& responses) {
  v1::LeaseCall request;
  if (!request.ParseFromString(call.body)) return Respond(std::move(call), Response(), responses);
  Waiting waiting{.call = std::move(call),
                  .id = LeaseId{request.id()},
                  .renews = request.renew(),
                  .arrived = turn.now,
                  .time = turn.time};
  const Response response = Decide(waiting, turn.commit, leases);
  if (waiting.renews && response.result() != Response::MISSING && !tail_.IsRenewedAt(waiting.id, turn.time)) {
    if (batch_.ids.empty()) batch_.began = turn.now;
    batch_.ids.insert(waiting.id);
    batch_.urgent |= request.at_once() || response.certain_ms() < TtlMs(response) / 3;
    waiting.in_batch = true;
  }
  if (IsFinal(response, waiting.renews)) return Respond(std::move(waiting.call), response, responses);
  waiting_.push_back(std::move(waiting));
}

void Lessor::RespondToWaiting(const Turn& turn, const LeaseTable& leases, std::vector<Call>& responses) {
  const std::pair position(turn.commit, turn.applied);
  const bool progressed = std::exchange(decided_at_, position) != position;
  const bool is_slow = IsLogSlow(turn.now);
  std::erase_if(waiting_, [&](Waiting& waiting) {
    const bool late = is_slow || turn.now.value() - waiting.arrived.value() >= kLogWaitMs;
    if (!late && (!progressed || waiting.in_batch)) return false;
    const Response response = Decide(waiting, turn.commit, leases);
    if (!late && !IsFinal(response, waiting.renews)) return false;
    if (late) CAIRN_PROBE("lease_call_does_not_wait_for_the_log");
    Respond(std::move(waiting.call), response, responses);
    return true;
  });
}

// The applier changes the table meanwhile, but only by entries that are committed and still in `tail_`.
Response Lessor::Decide(const Waiting& waiting, raft::Index commit, const LeaseTable& leases) const {
  Response response;
  if (tail_.IsChanging(waiting.id, commit)) return response;
  const std::optional<GrantedLease> lease = leases.Find(waiting.id);
  response.set_result(lease ? Response::EXISTS : Response::MISSING);
  if (!lease) return response;
  response.set_ttl(lease->ttl_seconds);
  response.set_certain_ms(tail_.CertainMs(waiting.id, *lease, commit, waiting.time));
  return response;
}

// Whether waiting is useless, because the last renewal has needed longer, or an earlier one already does.
bool Lessor::IsLogSlow(raft::MonotonicTime now) const {
  if (last_delay_ms_ >= kLogWaitMs) return true;
  if (!uncommitted_.empty()) return now.value() - uncommitted_.front().began.value() >= kLogWaitMs;
  return !batch_.ids.empty() && now.value() - batch_.began.value() >= kLogWaitMs;
}

// Each entry costs every member a sync, so once renewals have shared an entry, the next one follows after a
// pause. A client that renews its leases one after the other must not pay that for each. So there is no pause
// for a renewal that its member takes for such a one, or for a lease in the last third of its TTL.
bool Lessor::IsBatchDue(raft::MonotonicTime now) const {
  if (batch_.ids.empty()) return false;
  if (batch_.ids.size() >= kFullBatch || now.value() - appended_at_.value() >= kPauseMs) return true;
  return uncommitted_.empty() && (batch_.urgent || appended_size_ <= 1);
}

void Lessor::AppendBatch(const Turn& turn) {
  const auto end = std::next(batch_.ids.begin(),
                             static_cast<std::ptrdiff_t>(std::min(batch_.ids.size(), kMaxLeasesPerEntry)));
  v1::RenewLeases body;
  for (auto id = batch_.ids.begin(); id != end; ++id) body.add_ids(id->value());
  const std::optional<raft::Index> index =
      turn.append(EncodeCommand(CommandKind::kLeaseRenew, body.SerializeAsString()));
  if (!index) return;
  uncommitted_.push_back({.index = *index, .began = batch_.began});
  appended_at_ = turn.now;
  appended_size_ = static_cast<std::size_t>(body.ids_size());
  batch_.ids.erase(batch_.ids.begin(), end);
  batch_.urgent = false;
  for (Waiting& waiting : waiting_) waiting.in_batch = batch_.ids.contains(waiting.id);
}

}  // namespace cairn::kv
