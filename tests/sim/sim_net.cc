#include "tests/sim/sim_net.h"

#include <algorithm>

namespace cairn::sim {
namespace {

// As in raft/transport/stream_pacer.cc, with the default election timeout.
constexpr SimClock::Micros kQueueDelay = 30 * kMillisecond;
constexpr SimClock::Micros kCongestionLasts = 30 * kQueueDelay;
constexpr std::size_t kMinWindowBytes = 16 << 10;

// Nullopt for a message that is not bulk data.
std::optional<std::size_t> BulkBytesOf(const raft::PeerMessage& message) {
  constexpr std::size_t kOverhead = 16;
  std::size_t bytes = kOverhead;
  if (const auto* forwarded = std::get_if<raft::ForwardedProposals>(&message)) {
    for (const auto& [id, payload] : forwarded->proposals) bytes += kOverhead + payload.size();
    return forwarded->urgent ? std::nullopt : std::optional(bytes);
  }
  const auto* core = std::get_if<raft::RaftMessage>(&message);
  const auto* append = core != nullptr ? std::get_if<raft::AppendRequest>(&core->body) : nullptr;
  if (append == nullptr) return std::nullopt;
  for (const raft::Entry& entry : append->entries) bytes += kOverhead + entry.payload.size();
  return bytes;
}

}  // namespace

std::optional<SimNet::Line> SimNet::PathOf(const Link& link) const {
  std::optional<Line> path;
  for (const raft::NodeId end : {link.first, link.second}) {
    const auto line = lines_.find(end);
    if (line == lines_.end()) continue;
    const Line before = path.value_or(Line{.delay = 0, .bytes_per_second = UINT64_MAX});
    path = {.delay = before.delay + line->second.delay,
            .bytes_per_second = std::min(before.bytes_per_second, line->second.bytes_per_second)};
  }
  return path;
}

SimClock::Micros SimNet::TransferTime(raft::NodeId from, raft::NodeId to, std::size_t bytes) const {
  const std::optional<Line> path = PathOf({from, to});
  return path ? bytes * kSecond / path->bytes_per_second : 0;
}

SimClock::Micros SimNet::BacklogOf(const Link& link) const {
  const auto paced = paced_.find(link);
  return paced == paced_.end() ? 0 : std::max(paced->second.busy_until, clock_.now()) - clock_.now();
}

SimClock::Micros SimNet::Pace(const Link& link, const Line& path, const raft::PeerMessage& message) {
  const std::optional<std::size_t> bytes = BulkBytesOf(message);
  if (!bytes) return path.delay + std::min(BacklogOf(link), kQueueDelay);
  const SimClock::Micros leaves = BacklogOf(link) + TransferTime(link.first, link.second, *bytes);
  paced_[link].busy_until = clock_.now() + leaves;
  return leaves + path.delay;
}

void SimNet::NoteProgress(const Link& link) {
  const std::optional<Line> path = PathOf(link);
  if (!path || (BacklogOf(link) < kQueueDelay && path->delay < 2 * kQueueDelay)) return;
  paced_[link].congested_until = clock_.now() + kCongestionLasts;
  paced_[{link.second, link.first}].congested_until = clock_.now() + kCongestionLasts;
}

raft::PeerPort::Link SimNet::LoadOf(raft::NodeId from, raft::NodeId to) const {
  const std::optional<Line> path = PathOf({from, to});
  if (!path) return {};
  const auto bytes_in = [&](SimClock::Micros time) { return time * path->bytes_per_second / kSecond; };
  const std::size_t limit = 2 * std::max(kMinWindowBytes, bytes_in(2 * path->delay + kQueueDelay));
  const auto paced = paced_.find({from, to});
  return {.budget = limit - std::min(limit, bytes_in(BacklogOf({from, to}))),
          .congested = paced != paced_.end() && paced->second.congested_until > clock_.now()};
}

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
  if (const std::optional<Line> path = PathOf({from, to})) delay = Pace({from, to}, *path, message);
  if (const auto slow = slow_.find({from, to}); slow != slow_.end()) delay += slow->second;
  clock_.After(delay, [this, from, to, stream = StreamOf({from, to}), kept = std::move(message)]() mutable {
    if (!Connected(from, to) || stream != StreamOf({from, to})) return;
    NoteProgress({from, to});
    deliver_(from, to, std::move(kept));
  });
}

void SimNet::BreakStreams(raft::NodeId a, raft::NodeId b) {
  ++streams_[{a, b}];
  ++streams_[{b, a}];
  paced_.erase({a, b});
  paced_.erase({b, a});
}

}  // namespace cairn::sim
