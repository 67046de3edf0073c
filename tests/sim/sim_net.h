#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "raft/base/rng.h"
#include "raft/base/types.h"
#include "raft/replica/ports.h"
#include "tests/sim/sim_clock.h"

namespace cairn::sim {

// A network that drops, delays, duplicates and partitions. Unlike real streams it also reorders, which the
// core must tolerate. Forwarded proposals are never duplicated: the transport delivers them at most once.
class SimNet {
 public:
  struct LinkQuality {
    std::uint64_t lost_per_mille = 0;
    std::uint64_t duplicated_per_mille = 0;
    SimClock::Micros delay_min = 200;
    SimClock::Micros delay_max = 1000;
  };
  // A member's access line. Streams that cross one are paced (docs/internals/raft.md): bulk data waits for
  // the line in order, and other messages overtake it.
  struct Line {
    SimClock::Micros delay = 0;
    std::uint64_t bytes_per_second = 0;
  };
  using Deliver = std::function<void(raft::NodeId from, raft::NodeId to, raft::PeerMessage)>;

  SimNet(SimClock& clock, Rng& rng, Deliver deliver)
      : clock_(clock), rng_(rng), deliver_(std::move(deliver)) {}

  void SetLinkQuality(const LinkQuality& quality) { quality_ = quality; }
  // From now on a candidate may receive duplicates of the votes of its previous election.
  void ReplayOldVotes() { replays_votes_ = true; }
  // Cuts one direction. Cuts nest: each needs its own Reconnect().
  void Cut(raft::NodeId from, raft::NodeId to) { cuts_.emplace(from, to); }
  void Reconnect(raft::NodeId from, raft::NodeId to) {
    if (const auto cut = cuts_.find({from, to}); cut != cuts_.end()) cuts_.erase(cut);
  }
  void CutBoth(raft::NodeId a, raft::NodeId b) {
    Cut(a, b);
    Cut(b, a);
  }
  // Adds latency in one direction.
  void SlowDown(raft::NodeId from, raft::NodeId to, SimClock::Micros more) { slow_[{from, to}] = more; }
  void SetLine(raft::NodeId id, const Line& line) { lines_[id] = line; }
  // How long `bytes` need between two members whose lines carry nothing else.
  [[nodiscard]] SimClock::Micros TransferTime(raft::NodeId from, raft::NodeId to, std::size_t bytes) const;
  // As the transport reports it.
  [[nodiscard]] raft::PeerPort::Link LoadOf(raft::NodeId from, raft::NodeId to) const;

  // Drops the messages in flight between two members.
  void BreakStreams(raft::NodeId a, raft::NodeId b);
  void Heal() {
    cuts_.clear();
    slow_.clear();
    lines_.clear();
  }
  // Sets the peers in `self`'s configuration. Two members are connected if either lists the other.
  void SetPeers(raft::NodeId self, std::set<raft::NodeId> peers) { peers_[self] = std::move(peers); }
  [[nodiscard]] bool IsCut(raft::NodeId a, raft::NodeId b) const {
    return cuts_.contains({a, b}) || cuts_.contains({b, a});
  }
  [[nodiscard]] bool Connected(raft::NodeId from, raft::NodeId to) const {
    return !cuts_.contains({from, to}) && (HasPeer(from, to) || HasPeer(to, from));
  }

  void Send(raft::NodeId from, raft::NodeId to, raft::PeerMessage message);

 private:
  using Link = std::pair<raft::NodeId, raft::NodeId>;

  struct Paced {
    SimClock::Micros busy_until = 0;  // When the last bulk data will have left.
    SimClock::Micros congested_until = 0;
  };

  [[nodiscard]] std::optional<Line> PathOf(const Link& link) const;
  [[nodiscard]] SimClock::Micros BacklogOf(const Link& link) const;
  [[nodiscard]] SimClock::Micros Pace(const Link& link, const Line& path, const raft::PeerMessage& message);
  void NoteProgress(const Link& link);
  void RecordOrReplayVote(raft::NodeId from, raft::NodeId to, const raft::RaftMessage& message);
  void ScheduleDelivery(raft::NodeId from, raft::NodeId to, raft::PeerMessage message);
  [[nodiscard]] bool HasPeer(raft::NodeId self, raft::NodeId peer) const {
    const auto found = peers_.find(self);
    return found != peers_.end() && found->second.contains(peer);
  }
  [[nodiscard]] std::uint64_t StreamOf(const Link& link) const {
    const auto found = streams_.find(link);
    return found == streams_.end() ? 0 : found->second;
  }

  SimClock& clock_;
  Rng& rng_;
  Deliver deliver_;
  LinkQuality quality_;
  bool replays_votes_ = false;
  std::map<Link, raft::RaftMessage> last_votes_;
  std::multiset<Link> cuts_;
  std::map<Link, SimClock::Micros> slow_;
  std::map<raft::NodeId, Line> lines_;
  std::map<Link, Paced> paced_;
  std::map<Link, std::uint64_t> streams_;  // Stream generation; a break increments it.
  std::map<raft::NodeId, std::set<raft::NodeId>> peers_;
};

}  // namespace cairn::sim
