#include "tests/sim/sim_net.h"

namespace cairn::sim {

void SimNet::Send(raft::NodeId from, raft::NodeId to, raft::PeerMessage message) {
  if (!Connected(from, to) || rng_.Chance(quality_.lost_per_mille, 1000)) return;
  const bool may_double = std::holds_alternative<raft::RaftMessage>(message);
  if (may_double && replays_votes_) RecordOrReplayVote(from, to, std::get<raft::RaftMessage>(message));
  if (may_double && rng_.Chance(quality_.duplicated_per_mille, 1000)) ScheduleDelivery(from, to, message);
  ScheduleDelivery(from, to, std::move(message));
}

void SimNet::RecordOrReplayVote(raft::NodeId from, raft::NodeId to, const raft::RaftMessage& message) {
  const auto* reply = std::get_if<raft::VoteReply>(&message.body);
  if (reply != nullptr && !reply->pre_vote) last_votes_.insert_or_assign(Link{from, to}, message);
  if (!std::holds_alternative<raft::VoteRequest>(message.body)) return;
  const auto old = last_votes_.find({to, from});
  if (old != last_votes_.end() && rng_.Chance(1, 4)) ScheduleDelivery(to, from, old->second);
}

void SimNet::ScheduleDelivery(raft::NodeId from, raft::NodeId to, raft::PeerMessage message) {
  SimClock::Micros delay = rng_.Between(quality_.delay_min, quality_.delay_max);
  if (const auto slow = slow_.find({from, to}); slow != slow_.end()) delay += slow->second;
  clock_.After(delay, [this, from, to, stream = StreamOf({from, to}), kept = std::move(message)]() mutable {
    if (Connected(from, to) && stream == StreamOf({from, to})) deliver_(from, to, std::move(kept));
  });
}

void SimNet::BreakStreams(raft::NodeId a, raft::NodeId b) {
  ++streams_[{a, b}];
  ++streams_[{b, a}];
}

}  // namespace cairn::sim
