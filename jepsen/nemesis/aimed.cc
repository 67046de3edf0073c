// A kill, power loss or pause at an event that is too short for a random fault to hit. Each event is
// provoked, and observed through the Status RPC or the paths that a member syncs.
#include <fmt/format.h>

#include <csignal>
#include <optional>

#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/nemesis.h"
#include "jepsen/nemesis/power_loss.h"
#include "jepsen/nemesis/transfer.h"
#include "raft/base/status.h"
#include "raft/thread/thread.h"

namespace cairn::jepsen {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kEventTimeout{3000};

class Aimed final : public Nemesis {
 public:
  enum class Event : std::uint8_t { kVote, kLeader, kSnapshot, kFlush };

  Aimed(Event event, std::string_view name) : event_(event), name_(name) {}

  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    const auto leader = cluster.FindLeader(kEventTimeout);
    if (!leader.ok()) return Missed({}, "there was no leader");
    node_ = event_ == Event::kFlush ? rng.Below(cluster.size()) : PickOther(cluster, *leader, rng);
    CAIRN_ASSIGN_OR_RETURN(const bool seen, Provoke(cluster, *leader, rng));
    absl::StatusOr<FaultRecord> record = seen ? Hit(cluster, rng) : Missed({node_}, "was not hit");
    cluster.node(node_).gate().Release();
    outcome_ = fmt::format("{} {}", name_, seen ? "hit" : "missed");
    return record;
  }

  absl::Status End(TortureCluster& cluster) override {
    cluster.node(node_).Signal(SIGCONT);
    return cluster.Start(node_);
  }

  std::string outcome() const override { return outcome_; }

 private:
  // Returns true as soon as the event happens at node_.
  absl::StatusOr<bool> Provoke(TortureCluster& cluster, std::size_t leader, Rng& rng) {
    if (event_ == Event::kVote || event_ == Event::kLeader) return ProvokeElection(cluster, leader, rng);
    ServerNode& node = cluster.node(node_);
    if (event_ == Event::kFlush) {
      node.gate().HoldAt(rng.Chance(1, 2) ? ".sst" : "/MANIFEST-");
      request_ = Thread("torture-aimed", [&cluster, this] {
        cluster.client().maintenance().Defragment(node_, {.timeout = milliseconds(1000)}).IgnoreError();
      });
    } else {
      node.Kill();
      Pause(kUntilLogIsReleased);
      // While the files arrive, or as the new store replaces the old one.
      node.gate().HoldAt(rng.Chance(1, 2) ? "/store/incoming" : "/store/CURRENT");
      CAIRN_RETURN_IF_ERROR(cluster.Start(node_));
    }
    const auto holds = [&] { return node.gate().holds(); };
    if (!PollUntil(kEventTimeout, holds)) return false;
    // The event takes several syncs, and each is a different crash point.
    for (std::uint64_t steps = rng.Below(6); steps > 0; --steps) {
      node.gate().HoldAt("/");
      PollUntil(milliseconds(200), holds);
    }
    return true;
  }

  bool ProvokeElection(TortureCluster& cluster, std::size_t leader, Rng& rng) {
    const auto before = cluster.StatusOf(leader);
    if (!before.ok()) return false;
    const std::size_t candidate = event_ == Event::kLeader ? node_ : PickOther(cluster, leader, rng);
    request_ = Thread("torture-aimed", [&cluster, leader, candidate] {
      TransferLeadership(cluster, leader, candidate, milliseconds(1000));
    });
    return PollUntil(kEventTimeout, [&] {
      const auto now = cluster.StatusOf(node_);
      return now.ok() && now->raftterm() > before->raftterm() && (event_ == Event::kVote || IsLeader(*now));
    });
  }

  absl::StatusOr<FaultRecord> Hit(TortureCluster& cluster, Rng& rng) const {
    const std::uint64_t dice = rng.Below(4);
    if (dice < 2) return CutPower(cluster, {node_}, rng);
    if (dice == 2) {
      cluster.node(node_).Signal(SIGSTOP);
      return FaultAt({node_}, "paused");
    }
    // Restart at once, while the election or transfer may still be in progress.
    cluster.node(node_).Kill();
    CAIRN_RETURN_IF_ERROR(cluster.Start(node_));
    return FaultAt({node_}, "killed and restarted");
  }

  const Event event_;
  const std::string_view name_;
  std::size_t node_ = 0;
  std::string outcome_;
  Thread request_;  // Provokes the event.
};

}  // namespace

std::unique_ptr<Nemesis> MakeAimedVote() { return std::make_unique<Aimed>(Aimed::Event::kVote, "vote"); }
std::unique_ptr<Nemesis> MakeAimedLeader() {
  return std::make_unique<Aimed>(Aimed::Event::kLeader, "new leader");
}
std::unique_ptr<Nemesis> MakeAimedSnapshot() {
  return std::make_unique<Aimed>(Aimed::Event::kSnapshot, "snapshot install");
}
std::unique_ptr<Nemesis> MakeAimedFlush() { return std::make_unique<Aimed>(Aimed::Event::kFlush, "flush"); }

}  // namespace cairn::jepsen
