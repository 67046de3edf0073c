#include "tests/sim/disaster.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "raft/base/assert.h"
#include "raft/base/status.h"
#include "raft/transport/wire_convert.h"
#include "tests/sim/cluster.h"
#include "tests/sim/membership_faults.h"

namespace cairn::sim {
namespace {

class Disaster {
 public:
  explicit Disaster(Cluster& cluster) : cluster_(cluster), rng_(cluster.rng()) {}

  void Run() {
    cluster_.oracle().Disable();
    ChooseVictims();
    WriteFirstHistory();
    const bool reachable = rng_.Chance(1, 2);
    ReplaceVolumes(reachable);
    if (!reachable) {
      CheckSplit();
      return rng_.Chance(1, 2) ? KeepSecondHistory() : ForceNewCluster();
    }
    CheckNoOtherStateIsServed(6 * kSecond);
    if (!wipes_) return AwaitServing(all_, first_);
    for (const std::uint64_t id : victims_) {
      CAIRN_ASSERT(id == absent_ || cluster_.refusal(id).find("lost its data") != std::string::npos,
                   "member {} runs on an empty disk", id);
    }
    // The runbook stops the survivors, while a supervisor keeps restarting the others.
    for (const std::uint64_t id : survivors_) Crash(id);
    CheckNoOtherStateIsServed(7 * kSecond);
    ForceNewCluster();
  }

 private:
  using Ids = std::vector<std::uint64_t>;
  using Keys = std::set<std::string>;

  void ChooseVictims() {
    for (std::uint64_t id = 1; id <= cluster_.size(); ++id) all_.push_back(id);
    survivors_ = all_;
    for (std::uint64_t left = rng_.Between(all_.size() / 2 + 1, all_.size() - 1); left > 0; --left) {
      victims_.push_back(AnyOf(survivors_));
      std::erase(survivors_, victims_.back());
    }
    wipes_ = rng_.Chance(1, 2);
    if (rng_.Chance(1, 3)) absent_ = victims_.front();
  }

  void WriteFirstHistory() {
    Ids present = all_;
    std::erase(present, absent_);
    for (const std::uint64_t id : wipes_ ? present : all_) cluster_.Start(id);
    Write(present, first_);
    // After a copy of a stopped cluster, both histories go on with the same term and index.
    if (rng_.Chance(1, 3)) {
      for (const std::uint64_t id : present) Crash(id);
    }
    for (const std::uint64_t id : victims_) {
      if (id == absent_) continue;
      volumes_[id] = wipes_ ? Volume{.files = {.incarnation = raft::Incarnation{1000 + id}}}
                            : cluster_.member(id).CopyVolume();
    }
    if (!wipes_) second_ = first_;
    if (absent_ != 0) cluster_.Isolate(absent_);
    for (const std::uint64_t id : present) cluster_.Start(id);
    Write(present, first_);
  }

  void ReplaceVolumes(bool survivors_are_reachable) {
    for (const auto& [id, volume] : volumes_) {
      Crash(id);
      cluster_.member(id).ReplaceVolume(volume);
    }
    cluster_.Run(2 * kSecond);
    cluster_.net().Heal();
    for (const std::uint64_t id : survivors_) {
      if (rng_.Chance(1, 2)) Crash(id);
      if (survivors_are_reachable) {
        cluster_.clock().After(rng_.Below(800 * kMillisecond),
                               [&cluster = cluster_, id] { cluster.Start(id); });
      } else {
        cluster_.Isolate(id);
      }
    }
    for (const std::uint64_t id : victims_) cluster_.Start(id);
  }

  void CheckNoOtherStateIsServed(SimClock::Micros duration) {
    const SimClock::Micros end = cluster_.clock().now() + duration;
    while (cluster_.clock().now() < end) {
      const std::uint64_t id = AnyOf(all_);
      if (Confirms(id)) CheckHolds(id, first_);
      cluster_.Run(100 * kMillisecond);
    }
  }

  void CheckSplit() {
    Write(victims_, second_);
    // A member that the survivors have never seen.
    if (rng_.Chance(1, 3)) victims_.push_back(AddMember(raft::ClusterId{1}, second_, survivors_));
    cluster_.net().Heal();
    cluster_.StartAll();
    cluster_.Run(4 * kSecond);
    for (const std::uint64_t id : all_) {
      CAIRN_ASSERT(cluster_.member(id).up() && !cluster_.process(id).peer_port().lineage().splits().empty(),
                   "member {} does not report the split", id);
    }
    Write(victims_, second_);
    for (const std::uint64_t id : survivors_) {
      CheckHolds(id, first_);
      CAIRN_ASSERT(!Confirms(id), "member {} follows the second history's leader", id);
      CheckRepairIsRejected(id);
    }
  }

  void CheckRepairIsRejected(std::uint64_t id) {
    kv::v1::RepairRequest request;
    request.set_cluster(1);
    request.set_member(id);
    request.set_incarnation(id);
    raft::ToWire(cluster_.member(id).files().lineage, *request.mutable_lineage());
    request.set_snapshot(true);
    cluster_.process(AnyOf(victims_))
        .repair_service()
        .Serve(request, [id](const kv::repair::Response& response) {
          CAIRN_ASSERT(!response.ok(), "member {} could be repaired from the second history", id);
        });
  }

  void KeepSecondHistory() {
    for (const std::uint64_t id : survivors_) {
      replacement_.Replace(id);
      CAIRN_ASSERT(cluster_.RunUntil([&] { return !replacement_.busy(); }, 20 * kSecond),
                   "member {} is not replaced", id);
    }
    victims_.push_back(cluster_.size());
    AwaitServing(victims_, second_);
  }

  void ForceNewCluster() {
    const std::uint64_t chosen = AnyOf(survivors_);
    for (std::uint64_t id = 1; id <= cluster_.size(); ++id) {
      if (id != chosen) cluster_.Retire(id);
    }
    Crash(chosen);
    cluster_.Start(chosen);
    CheckHolds(chosen, first_);  // Without a quorum, as for a snapshot.
    Crash(chosen);
    const absl::Status forced = cluster_.member(chosen).ForceNewCluster(raft::ClusterId{2});
    CAIRN_ASSERT(forced.ok(), "{}", MessageOf(forced));
    cluster_.Start(chosen);
    AwaitServing({chosen}, first_);
    Write({chosen, AddMember(raft::ClusterId{2}, first_, {})}, first_);
  }

  std::uint64_t AddMember(raft::ClusterId cluster, const Keys& keys, const Ids& unreachable) {
    const std::uint64_t id = cluster_.AddMachine();
    for (const std::uint64_t other : unreachable)
      cluster_.net().CutBoth(raft::NodeId{id}, raft::NodeId{other});
    cluster_.member(id).ReplaceVolume({.files = {.cluster = cluster, .incarnation = raft::Incarnation{id}}});
    cluster_.Change({{.kind = raft::MembershipStep::Kind::kAddLearner, .id = raft::NodeId{id}}});
    cluster_.Start(id);
    AwaitServing({id}, keys);
    Retry(
        [&] {
          const auto promoted =
              cluster_.Change({{.kind = raft::MembershipStep::Kind::kAddVoter, .id = raft::NodeId{id}}});
          return cluster_.RunUntil([&] { return promoted->calls > 0; }, kSecond) && promoted->status.ok();
        },
        fmt::format("the promotion of member {}", id));
    return id;
  }

  // Puts new keys, with restarts in between, and waits until every member of `side` has recorded them.
  void Write(const Ids& side, Keys& keys) {
    for (std::uint64_t left = rng_.Between(1, rng_.Chance(1, 3) ? 90 : 8); left > 0; --left) {
      if (rng_.Chance(1, 25)) {
        const std::uint64_t id = AnyOf(side);
        Crash(id);
        cluster_.Start(id);
      }
      const std::string key = fmt::format("key{}", ++keys_written_);
      Retry([&] { return Puts(AnyOf(side), key); }, "a put");
      keys.insert(key);
    }
    AwaitServing(side, keys);
    cluster_.Run(1500 * kMillisecond);
  }

  void AwaitServing(const Ids& side, const Keys& keys) {
    for (const std::uint64_t id : side) {
      Retry([&] { return Confirms(id); }, fmt::format("a read at member {}", id));
      CheckHolds(id, keys);
    }
  }

  void CheckHolds(std::uint64_t id, const Keys& expected) {
    etcdserverpb::RangeRequest all;
    all.set_key("key");
    all.set_range_end("kez");
    const absl::StatusOr<kv::EncodedResponse> encoded =
        cluster_.process(id).database().reader().Range(all, {});
    CAIRN_ASSERT(encoded.ok(), "member {}: {}", id, MessageOf(encoded.status()));
    std::string bytes;
    for (const kv::Bytes& piece : encoded->body) bytes += piece.view;
    etcdserverpb::RangeResponse response;
    CAIRN_ASSERT(response.ParseFromString(bytes), "member {}", id);
    Keys found;
    for (const auto& each : response.kvs()) found.insert(each.key());
    CAIRN_ASSERT(found == expected, "member {} serves {} keys that are not the {} of its history", id,
                 found.size(), expected.size());
  }

  bool Puts(std::uint64_t id, const std::string& key) {
    etcdserverpb::PutRequest put;
    put.set_key(key);
    return Succeeds(id, [&](SimProcess& process, auto done) {
      process.Propose(kv::EncodeCommand(kv::CommandKind::kPut, put.SerializeAsString()), std::move(done));
    });
  }

  bool Confirms(std::uint64_t id) {
    return Succeeds(id, [](SimProcess& process, auto done) { process.ReadBarrier(std::move(done)); });
  }

  template <typename Send>
  bool Succeeds(std::uint64_t id, const Send& send) {
    if (!cluster_.member(id).up()) return false;
    const auto ok = std::make_shared<std::optional<bool>>();
    send(cluster_.process(id), [ok](const auto& result) { *ok = result.ok(); });
    return cluster_.RunUntil([&] { return ok->has_value(); }, kSecond) && **ok && cluster_.member(id).up();
  }

  void Retry(const std::function<bool()>& attempt, std::string_view what) {
    const SimClock::Micros end = cluster_.clock().now() + 15 * kSecond;
    while (!attempt()) {
      CAIRN_ASSERT(cluster_.clock().now() < end, "{} keeps failing", what);
      cluster_.Run(50 * kMillisecond);
    }
  }

  void Crash(std::uint64_t id) {
    if (cluster_.member(id).up())
      cluster_.Crash(id, rng_.Chance(1, 2) ? CrashKind::kPower : CrashKind::kProcess);
  }

  std::uint64_t AnyOf(const Ids& ids) { return ids[rng_.Below(ids.size())]; }

  Cluster& cluster_;
  Rng& rng_;
  Replacement replacement_{cluster_};
  Ids all_;
  Ids victims_;  // A majority that lacks the last writes.
  Ids survivors_;
  std::uint64_t absent_ = 0;  // A victim that keeps its disk: it had not started, or was cut off.
  bool wipes_ = false;        // Otherwise the disks return as older copies.
  std::map<std::uint64_t, Volume> volumes_;
  Keys first_;
  Keys second_;
  std::uint64_t keys_written_ = 0;
};

}  // namespace

void RunDisaster(Cluster& cluster) { Disaster(cluster).Run(); }

}  // namespace cairn::sim
