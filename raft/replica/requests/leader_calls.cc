#include "raft/replica/requests/leader_calls.h"

#include <algorithm>
#include <iterator>
#include <optional>

#include "raft/base/probe.h"
#include "raft/core/quorum.h"

namespace cairn::raft {
namespace {

// A message of this many stays small enough not to delay heartbeats.
constexpr std::size_t kMaxCallsPerMessage = 1024;

// A call without a response is sent again after one to two of these intervals.
constexpr std::uint64_t kResendTicks = 50;

// Tells the tokens of ServedCalls from those of PendingReads, which count from 1.
constexpr std::uint64_t kCallRoundBit = std::uint64_t{1} << 63;

}  // namespace

void PendingCalls::Add(std::string request, CallDone done, std::uint64_t deadline) {
  if (calls_.size() >= limit_)
    return Reject(std::move(done), MakeRaftError(RaftError::kOverloaded, "too many calls are waiting"));
  calls_.emplace_hint(calls_.end(), next_token_,
                      Pending{.request = std::move(request), .done = std::move(done), .deadline = deadline});
  unsent_.push_back(next_token_++);
}

std::vector<LeaderCalls::Call> PendingCalls::TakeUnsent() {
  std::vector<LeaderCalls::Call> calls;
  for (; !unsent_.empty() && calls.size() < kMaxCallsPerMessage; unsent_.pop_front()) {
    if (const auto call = calls_.find(unsent_.front()); call != calls_.end())
      calls.push_back({.token = call->first, .body = call->second.request});
  }
  return calls;
}

void PendingCalls::Responded(LeaderCalls::Call response) {
  if (auto call = calls_.extract(response.token))
    responses_.emplace_back(std::move(call.mapped().done), std::move(response.body));
}

void PendingCalls::Tick(std::uint64_t tick) {
  while (!calls_.empty() && calls_.begin()->second.deadline <= tick) {
    Reject(std::move(calls_.extract(calls_.begin()).mapped().done),
           MakeRaftError(RaftError::kTimeout, "the leader did not respond in time"));
  }
  if (tick % kResendTicks != 0) return;
  // Tokens of calls that have ended must not pile up while nothing can be sent.
  std::erase_if(unsent_, [this](std::uint64_t token) { return token < resend_below_; });
  for (auto call = calls_.begin(); call != calls_.end() && call->first < resend_below_; ++call) {
    CAIRN_PROBE("replica_call_sent_again");
    unsent_.push_back(call->first);
  }
  resend_below_ = next_token_;
}

void PendingCalls::FailAll(const absl::Status& status) {
  for (auto& [token, call] : std::exchange(calls_, {})) Reject(std::move(call.done), status);
  unsent_.clear();
}

// A request of this term shows that its sender was in the term after the calls began. If the two members are
// a majority, that is the confirmation. But the repetition of a call that waited for the first commit must
// not overtake it, since only the original tells how long it waited.
void ServedCalls::Add(NodeId from, LeaderCalls message) {
  if (service_ == nullptr || !core_.is_leader()) return;
  if (count_ + message.calls.size() > parts_.options.max_pending_reads) return;
  count_ += message.calls.size();
  const bool is_confirmed =
      message.term == core_.term() && core_.has_current_commit() && confirmed_round_ >= first_round_ &&
      QuorumAgrees(core_.config(), [&](NodeId id) { return id == parts_.options.core.self || id == from; });
  const std::uint64_t round = is_confirmed ? 0 : round_ + 1;
  for (LeaderCalls::Call& call : message.calls)
    arrived_.push_back({.body = std::move(call.body), .from = from, .token = call.token, .round = round});
}

void ServedCalls::Heard(NodeId peer) {
  if (std::ranges::count(heard_, peer) == 0) heard_.push_back(peer);
}

void ServedCalls::Serve(const Turn& turn) {
  if (service_ == nullptr) return;
  if (!core_.has_current_commit()) {
    if (turn.is_leaving) return;
    for (LeaderService::Call& call : arrived_) call.arrived = call.arrived.value_or(turn.now);
    first_round_ = arrived_.empty() ? 0 : round_ + 1;
    return;
  }
  const bool ticked = std::exchange(tick_, turn.tick) != turn.tick;
  if (!ticked && arrived_.empty() && service_->idle()) return;
  // A leaving turn has the time of the last one, which is too early for new calls.
  std::vector<LeaderService::Call> calls;
  if (!turn.is_leaving) calls.swap(arrived_);
  if (std::ranges::any_of(calls, [this](const LeaderService::Call& call) { return call.round > round_; }))
    core_.ReadIndex(ReadToken{kCallRoundBit | ++round_});
  const ClusterTime time = parts_.clock.TimeForProposal(turn.now);
  const auto append = [&](Payload command, ProposeDone done) -> std::optional<Index> {
    Proposal proposal{.id = done ? parts_.own.next_id() : ProposalId(), .payload = std::move(command)};
    if (turn.log_is_full || core_.Propose({&proposal, 1}, time).accepted == 0) return std::nullopt;
    if (done) parts_.own.AddSent(core_.term(), std::move(done), turn.deadline);
    const Index index = core_.unapplied().back().id.index;
    parts_.backlog.Exempt(index);  // Such entries could keep a small window full.
    return index;
  };
  LeaderService::Outcome outcome = service_->Serve({.now = turn.now,
                                                    .time = time,
                                                    .commit = core_.commit(),
                                                    .applied = parts_.backlog.applied(),
                                                    .unapplied = core_.unapplied(),
                                                    .calls = std::move(calls),
                                                    .log_is_full = turn.log_is_full,
                                                    .heard_quorum = ticked && TakeQuorumContact(),
                                                    .is_leaving = turn.is_leaving,
                                                    .append = append});
  if (outcome.time_passes) parts_.clock.Run(turn.now);
  std::ranges::move(outcome.responses, std::back_inserter(unconfirmed_));
}

// Each result of true needs new messages from a quorum.
bool ServedCalls::TakeQuorumContact() {
  const auto was_heard = [this](NodeId id) {
    return id == parts_.options.core.self || std::ranges::count(heard_, id) > 0;
  };
  if (!QuorumAgrees(core_.config(), was_heard)) return false;
  heard_.clear();
  return true;
}

// A round also confirms the calls of earlier ones, which arrived before it began.
bool ServedCalls::Ready(const ReadReady& ready) {
  if ((ready.token.value() & kCallRoundBit) == 0) return false;
  if (ready.confirmed) confirmed_round_ = std::max(confirmed_round_, ready.token.value() & ~kCallRoundBit);
  return true;
}

std::map<NodeId, std::vector<LeaderCalls::Call>> ServedCalls::TakeResponses() {
  std::map<NodeId, std::vector<LeaderCalls::Call>> responses;
  const auto is_confirmed = [this](const LeaderService::Call& call) {
    return call.round <= confirmed_round_;
  };
  for (LeaderService::Call& call : unconfirmed_) {
    if (is_confirmed(call))
      responses[call.from].push_back({.token = call.token, .body = std::move(call.body)});
  }
  count_ -= std::erase_if(unconfirmed_, is_confirmed);
  return responses;
}

void ServedCalls::NewLeader() {
  if (service_ != nullptr) service_->Reset();
  count_ = 0;
  arrived_.clear();
  unconfirmed_.clear();
  tick_.reset();
  heard_.clear();
}

void CallRouter::Receive(NodeId from, LeaderCalls message) {
  if (!message.are_responses) return served_.Add(from, std::move(message));
  for (LeaderCalls::Call& response : message.calls) pending_.Responded(std::move(response));
}

bool CallRouter::SendCalls(std::optional<NodeId> leader, Term term) {
  if (!leader || !pending_.has_unsent()) return false;
  if (!served_.has_service()) pending_.FailAll(absl::UnimplementedError("the group takes no calls"));
  if (leader != self_ && !peers_.LinkTo(*leader).connected) return false;
  bool sent = false;
  while (pending_.has_unsent())
    sent |= Send(*leader, {.are_responses = false, .calls = pending_.TakeUnsent(), .term = term});
  return sent;
}

bool CallRouter::SendResponses() {
  bool sent = false;
  for (auto& [to, responses] : served_.TakeResponses())
    sent |= Send(to, {.are_responses = true, .calls = std::move(responses)});
  return sent;
}

bool CallRouter::Send(NodeId to, LeaderCalls message) {
  to == self_ ? Receive(self_, std::move(message)) : peers_.Send(to, std::move(message));
  return to != self_;
}

}  // namespace cairn::raft
