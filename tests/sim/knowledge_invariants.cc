#include "tests/sim/knowledge_invariants.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "raft/base/assert.h"

namespace cairn::sim {

KnowledgeInvariants::KnowledgeInvariants(const raft::Core& started)
    : reported_commit_(raft::Inspect(started).log.commit()) {}

void KnowledgeInvariants::OnReceive(raft::NodeId from, const raft::RaftMessage& message) {
  if (const auto* append = std::get_if<raft::AppendRequest>(&message.body)) {
    const raft::Index last{append->previous.index.value() + append->entries.size()};
    reported_commit_ = std::max(reported_commit_, std::min(append->commit, last));
  } else if (const auto* heartbeat = std::get_if<raft::HeartbeatRequest>(&message.body)) {
    reported_commit_ = std::max(reported_commit_, heartbeat->commit);
  } else if (const auto* snapshot = std::get_if<raft::InstallSnapshot>(&message.body)) {
    reported_commit_ = std::max(reported_commit_, snapshot->meta.last.index);
  }
  const auto* appended = std::get_if<raft::AppendReply>(&message.body);
  const auto* alive = std::get_if<raft::HeartbeatReply>(&message.body);
  if (appended == nullptr && alive == nullptr) return;
  PeerAcks& acks = acks_[from];
  if (message.term < acks.term) return;
  if (message.term > acks.term) acks = {.term = message.term};
  if (alive != nullptr) acks.round = std::max(acks.round, alive->round);
  if (appended != nullptr && appended->accepted) acks.match = std::max(acks.match, appended->match);
}

void KnowledgeInvariants::OnOutput(const raft::Core& core, const raft::Output& output) {
  const raft::CoreState& state = raft::Inspect(core);
  // Raft §5.4.2: counting replicas shows only of an entry of the own term that it is committed.
  if (state.as_leader() != nullptr && state.log.commit() > reported_commit_) {
    CAIRN_ASSERT(state.log.TermAt(state.log.commit()) == state.term,
                 "leader {} of term {} commits {}, of an earlier term", state.self(), state.term,
                 state.log.commit());
  }
  // Who has led since the last output may have committed by itself.
  const bool follows = state.as_follower() != nullptr;
  if (!std::exchange(was_follower_, follows) || !follows)
    reported_commit_ = std::max(reported_commit_, state.log.commit());
  CAIRN_ASSERT(state.log.commit() <= reported_commit_,
               "member {} commits {}, and a leader has vouched for {}", state.self(), state.log.commit(),
               reported_commit_);
  if (state.as_leader() == nullptr) return;
  CheckPeers(state);
  CheckLeadershipTransfer(state, output);
}

void KnowledgeInvariants::CheckPeers(const raft::CoreState& state) {
  for (const auto& [id, peer] : state.as_leader()->peers) {
    PeerAcks& acks = acks_[id];
    if (acks.term > state.term) continue;
    if (acks.term < state.term) acks = {.term = state.term};
    CAIRN_ASSERT(peer.match() <= acks.match, "leader {} believes that {} has {}; it has acknowledged {}",
                 state.self(), id, peer.match(), acks.match);
    CAIRN_ASSERT(peer.match() >= acks.last_match, "leader {} has forgotten that {} has {}", state.self(), id,
                 acks.last_match);
    CAIRN_ASSERT(peer.confirmed_round <= acks.round,
                 "leader {} believes that {} has confirmed round {}; it has answered {}", state.self(), id,
                 peer.confirmed_round, acks.round);
    acks.last_match = peer.match();
  }
}

// Thesis 3.10: the successor is told to campaign when it can win.
void KnowledgeInvariants::CheckLeadershipTransfer(const raft::CoreState& state,
                                                  const raft::Output& output) const {
  if (!output.entries.empty()) return;  // They may have been appended afterwards.
  for (const raft::Envelope& envelope : output.send_now) {
    if (!std::holds_alternative<raft::TimeoutNow>(envelope.message.body)) continue;
    const raft::Index match = acks_.at(envelope.to).last_match;
    CAIRN_ASSERT(match == state.log.last().index, "leader {} hands over to {}, which has {} of {} entries",
                 state.self(), envelope.to, match, state.log.last().index);
  }
}

}  // namespace cairn::sim
