#include "raft/replica/requests/leader_calls.h"

#include <algorithm>
#include <iterator>
#include <optional>

#include "raft/base/probe.h"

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

void ServedCalls::Add(NodeId from, std::vector<LeaderCalls::Call> calls) {
  if (service_ == nullptr || !core_.is_leader() || count_ + calls.size() > limit_) return;
  count_ += calls.size();
  for (LeaderCalls::Call& call : calls)
    arrived_.push_back(
        {.body = std::move(call.body), .from = from, .token = call.token, .round = round_ + 1});
}

void ServedCalls::Serve(MonotonicTime now, bool may_append) {
  if (idle() || !core_.has_current_commit()) return;
  if (!arrived_.empty()) core_.ReadIndex(ReadToken{kCallRoundBit | ++round_});
  const ClusterTime time = clock_.TimeForProposal(now);
  const auto append = [&](Payload command) -> std::optional<Index> {
    Proposal proposal{.id = {}, .payload = std::move(command)};
    if (!may_append || core_.Propose({&proposal, 1}, time).accepted == 0) return std::nullopt;
    const Index index = core_.unapplied().back().id.index;
    backlog_.Exempt(index);  // Such entries could keep a small window full.
    return index;
  };
  std::vector<LeaderService::Call> responses = service_->Serve({.now = now,
                                                                .time = time,
                                                                .commit = core_.commit(),
                                                                .applied = backlog_.applied(),
                                                                .unapplied = core_.unapplied(),
                                                                .calls = std::exchange(arrived_, {}),
                                                                .append = append});
  std::ranges::move(responses, std::back_inserter(unconfirmed_));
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
}

void CallRouter::Receive(NodeId from, LeaderCalls message) {
  if (!message.are_responses) return served_.Add(from, std::move(message.calls));
  for (LeaderCalls::Call& response : message.calls) pending_.Responded(std::move(response));
}

bool CallRouter::SendCalls(std::optional<NodeId> leader) {
  if (!leader || !pending_.has_unsent()) return false;
  if (!served_.has_service()) pending_.FailAll(absl::UnimplementedError("the group takes no calls"));
  if (leader != self_ && !peers_.LinkTo(*leader).connected) return false;
  bool sent = false;
  while (pending_.has_unsent())
    sent |= Send(*leader, {.are_responses = false, .calls = pending_.TakeUnsent()});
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
