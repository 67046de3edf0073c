#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "kv/model/member.h"
#include "raft/base/rng.h"
#include "raft/core/member_config.h"
#include "tests/sim/lookout.h"
#include "tests/sim/referee.h"
#include "tests/sim/repairer.h"
#include "tests/sim/sim_clock.h"
#include "tests/sim/sim_member.h"
#include "tests/sim/sim_net.h"
#include "tests/sim/snapshot_carrier.h"
#include "tests/sim/trace.h"

namespace cairn::sim {

class Client;
class Watcher;

struct ClusterOptions {
  std::uint64_t members = 3;
  std::uint64_t spares = 0;  // More machines, with higher ids, that are up and no members at first.
  std::uint64_t seed = 1;
  MemberOptions member;
};

[[nodiscard]] Payload AlarmCommand(etcdserverpb::AlarmRequest::AlarmAction action,
                                   etcdserverpb::AlarmType type = etcdserverpb::NOSPACE);

// Members, the network between them and their clients, driven from one seed. The Referee checks everything
// that they do. Ids of members count from 1, and none comes back.
class Cluster {
 public:
  explicit Cluster(const ClusterOptions& options);
  ~Cluster();
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  // Snapshots, batches and timeouts so small that a minute meets all of them.
  static MemberOptions SmallOptions();

  [[nodiscard]] SimMember& member(std::uint64_t id) { return *members_.at(id - 1); }
  [[nodiscard]] SimProcess& process(std::uint64_t id) { return member(id).process(); }
  [[nodiscard]] std::uint64_t size() const { return members_.size(); }
  [[nodiscard]] SimNet& net() { return net_; }
  [[nodiscard]] SnapshotCarrier& snapshots() { return snapshots_; }
  [[nodiscard]] Referee& referee() { return referee_; }
  [[nodiscard]] Lookout& lookout() { return lookout_; }
  [[nodiscard]] Repairer& repairer() { return *repairer_; }
  [[nodiscard]] Rng& rng() { return rng_; }
  [[nodiscard]] SimClock& clock() { return clock_; }
  [[nodiscard]] Trace& trace() { return trace_; }

  // --- Members ---

  // Nothing if it is up, or given up.
  void Start(std::uint64_t id);
  void StartAll();
  // The error of a member that does not start. One that lacks a working disk is tried again by itself.
  absl::Status TryStart(std::uint64_t id);
  // The process dies, and its streams with it: the others notice. With the power, they hear nothing.
  void Crash(std::uint64_t id, Loss loss);
  // A machine for a new member, not started. Returns its id.
  std::uint64_t AddMachine();
  // The machine is not started again: it was removed, or its disk is no good.
  void GiveUp(std::uint64_t id);
  [[nodiscard]] bool GivenUp(std::uint64_t id) const { return given_up_.contains(id); }
  // Once its process ends, nobody starts it again.
  void HoldDown(std::uint64_t id) { held_down_.insert(id); }
  // One that a client may turn to: any, up or down, but those that are gone for good.
  std::uint64_t AnyMachine();
  void Isolate(std::uint64_t id);
  // What is on its way between the two is lost, and both notice.
  void BreakStreams(std::uint64_t a, std::uint64_t b);

  // The leader of the highest term among those that are up.
  [[nodiscard]] std::optional<std::uint64_t> Leader() const;
  // By the leader's configuration; empty without one.
  [[nodiscard]] std::vector<std::uint64_t> Members() const;

  // --- Time ---

  void Run(SimClock::Micros duration) { clock_.RunUntil(clock_.now() + duration); }
  // Runs until `condition` holds, a millisecond at a time; false if it does not within `limit`.
  [[nodiscard]] bool RunUntil(const std::function<bool()>& condition, SimClock::Micros limit);

  // --- Clients ---

  // One request through one member, answered into the result.
  struct Answer {
    int calls = 0;
    absl::Status status = absl::UnknownError("not answered");
  };
  std::shared_ptr<Answer> Put(std::uint64_t id, const std::string& key, std::string* value = nullptr);
  std::shared_ptr<Answer> Read(std::uint64_t id, const std::string& key);
  std::shared_ptr<Answer> Read(std::uint64_t id, const etcdserverpb::RangeRequest& range);
  // As root. `value`: see Referee::Write.
  std::shared_ptr<Answer> Propose(std::uint64_t id, Payload command, std::string value = {});
  // Asks the leader, if there is one.
  std::shared_ptr<Answer> Change(std::vector<raft::MembershipStep> steps);

  // Each does one thing after the other, through any member, until StopClients(). Watchers never stop.
  void AddClients(int clients, int watchers = 0);
  // Clients act as users from now on, and those that are root enable auth and change permissions.
  void UseAuth() { uses_auth_ = true; }
  [[nodiscard]] bool uses_auth() const { return uses_auth_; }
  void StartClients();
  void StopClients();

  // Everything is repaired, and clients rest.
  void Heal();
  // Then, within seconds, there must be a leader, every member must serve and have
  // the same state, and every watcher must have heard everything.
  void HealAndCheck();

 private:
  [[nodiscard]] std::shared_ptr<SimProcess> ProcessOf(raft::NodeId id) const;
  void HasExited(raft::NodeId id, const absl::Status& why);
  void StartSoon(std::uint64_t id);
  // `to` notices that its stream to `peer` has ended.
  void TellOfBrokenStream(raft::NodeId to, raft::NodeId peer);
  [[nodiscard]] std::vector<std::uint64_t> ServingMembers() const;
  void CheckServes(std::uint64_t id);
  [[nodiscard]] bool AllAtTheEnd();

  SimClock clock_;
  Rng rng_;
  Trace trace_;
  Referee referee_;
  Lookout lookout_{clock_};
  SimNet net_;
  SnapshotCarrier snapshots_;
  World world_;
  const MemberOptions options_;
  kv::Members genesis_;
  std::vector<std::unique_ptr<SimMember>> members_;
  std::unique_ptr<Repairer> repairer_ = std::make_unique<Repairer>(*this);
  std::set<std::uint64_t> given_up_;
  std::set<std::uint64_t> held_down_;
  std::vector<std::uint64_t> machines_;  // Without most of those that are gone for good.
  std::vector<std::unique_ptr<Client>> clients_;
  bool uses_auth_ = false;
  std::vector<std::unique_ptr<Watcher>> watchers_;
  std::uint64_t values_ = 0;  // Of Put().
};

}  // namespace cairn::sim
