#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "kv/model/member.h"
#include "raft/base/rng.h"
#include "raft/core/member_config.h"
#include "tests/sim/fault_triggers.h"
#include "tests/sim/oracle.h"
#include "tests/sim/repairer.h"
#include "tests/sim/sim_clock.h"
#include "tests/sim/sim_member.h"
#include "tests/sim/sim_net.h"
#include "tests/sim/sim_snapshot_transport.h"
#include "tests/sim/trace.h"

namespace cairn::sim {

class Client;
class SupervisedCluster;
class Watcher;

struct ClusterOptions {
  std::uint64_t members = 3;
  std::uint64_t spares = 0;  // Extra machines with higher IDs, running but not yet members.
  std::uint64_t seed = 1;
  MemberOptions member;
};

[[nodiscard]] Payload AlarmCommand(etcdserverpb::AlarmRequest::AlarmAction action,
                                   etcdserverpb::AlarmType type = etcdserverpb::NOSPACE);

// A simulated cluster with its network and clients, driven by one seed and checked by the Oracle. Member IDs
// count from 1 and are never reused.
class Cluster {
 public:
  explicit Cluster(const ClusterOptions& options);
  ~Cluster();
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  // Small snapshot intervals, batches and timeouts, so that one simulated minute exercises all of them.
  static MemberOptions SmallOptions();

  [[nodiscard]] SimMember& member(std::uint64_t id) { return *members_.at(id - 1); }
  [[nodiscard]] SimProcess& process(std::uint64_t id) { return member(id).process(); }
  [[nodiscard]] std::uint64_t size() const { return members_.size(); }
  [[nodiscard]] const MemberOptions& options() const { return options_; }
  [[nodiscard]] SimNet& net() { return net_; }
  [[nodiscard]] SimSnapshotTransport& snapshots() { return snapshots_; }
  [[nodiscard]] Oracle& oracle() { return oracle_; }
  [[nodiscard]] FaultTriggers& triggers() { return triggers_; }
  [[nodiscard]] Repairer& repairer() { return *repairer_; }
  [[nodiscard]] SupervisedCluster& supervised() { return *supervised_; }
  [[nodiscard]] Rng& rng() { return rng_; }
  [[nodiscard]] SimClock& clock() { return clock_; }
  [[nodiscard]] Trace& trace() { return trace_; }

  // --- Members ---

  // Does nothing if the member is up or retired.
  void Start(std::uint64_t id);
  void StartAll();
  // Returns the startup error. A start that fails on a disk error is retried automatically.
  absl::Status TryStart(std::uint64_t id);
  // Kills the process. Peers see its streams break, except after a power loss.
  void Crash(std::uint64_t id, CrashKind loss);
  // A machine for a new member, not started. Returns its id.
  std::uint64_t AddMachine();
  // Retires a machine, after its removal or the loss of its disk.
  void Retire(std::uint64_t id);
  [[nodiscard]] bool IsRetired(std::uint64_t id) const { return retired_.contains(id); }
  // Disables the automatic restart of a member.
  void DisableRestart(std::uint64_t id) { restart_disabled_.insert(id); }
  // Undoes Retire() and DisableRestart().
  void Reinstate(std::uint64_t id);
  // Why the member last refused to run; empty if it never has. Requires a disabled oracle.
  [[nodiscard]] const std::string& refusal(std::uint64_t id) { return refusals_[id]; }
  // A random machine for a client: up or down, but not retired.
  std::uint64_t AnyMachine();
  void Isolate(std::uint64_t id);
  // Drops the messages in flight between two members, and notifies both.
  void BreakStreams(std::uint64_t a, std::uint64_t b);

  // The leader of the highest term among those that are up.
  [[nodiscard]] std::optional<std::uint64_t> Leader() const;
  // The leader's configuration; empty without a leader.
  [[nodiscard]] std::vector<std::uint64_t> Members() const;

  // --- Time ---

  void Run(SimClock::Micros duration) { clock_.RunUntil(clock_.now() + duration); }
  // Runs until `condition` holds, a millisecond at a time; false if it does not within `limit`.
  [[nodiscard]] bool RunUntil(const std::function<bool()>& condition, SimClock::Micros limit);

  // --- Clients ---

  // The outcome of one request, filled in on completion.
  struct Response {
    int calls = 0;
    absl::Status status = absl::UnknownError("not answered");
  };
  std::shared_ptr<Response> Put(std::uint64_t id, const std::string& key, std::string* value = nullptr);
  std::shared_ptr<Response> Read(std::uint64_t id, const std::string& key);
  std::shared_ptr<Response> Read(std::uint64_t id, const etcdserverpb::RangeRequest& range);
  // As root. `value`: see Oracle::Write.
  std::shared_ptr<Response> Propose(std::uint64_t id, Payload command, std::string value = {});
  // Proposes a membership change to the leader, if there is one.
  std::shared_ptr<Response> Change(std::vector<raft::MembershipStep> steps);

  // Clients run until StopClients(); watchers never stop.
  void AddClients(int clients, int watchers = 0);
  // Clients act as users from now on, and those that are root enable auth and change permissions.
  void UseAuth() { uses_auth_ = true; }
  [[nodiscard]] bool uses_auth() const { return uses_auth_; }
  void StartClients();
  void StopClients();

  // Ends all faults and stops the clients.
  void Heal();
  // Heals, then asserts that within seconds there is a leader, all members serve the same state, and every
  // watcher has received all events.
  void HealAndCheck();

 private:
  [[nodiscard]] std::shared_ptr<SimProcess> ProcessOf(raft::NodeId id) const;
  void OnExit(raft::NodeId id, const absl::Status& why);
  void StartSoon(std::uint64_t id);
  // `to` notices that its stream to `peer` has ended.
  void NotifyStreamBroken(raft::NodeId to, raft::NodeId peer);
  [[nodiscard]] std::vector<std::uint64_t> ServingMembers() const;
  void CheckServes(std::uint64_t id);
  [[nodiscard]] bool AllCaughtUp();

  SimClock clock_;
  Rng rng_;
  Trace trace_;
  Oracle oracle_;
  FaultTriggers triggers_{clock_};
  SimNet net_;
  SimSnapshotTransport snapshots_;
  SimEnvironment env_;
  const MemberOptions options_;
  kv::Members genesis_;
  std::vector<std::unique_ptr<SimMember>> members_;
  std::unique_ptr<Repairer> repairer_ = std::make_unique<Repairer>(*this);
  std::unique_ptr<SupervisedCluster> supervised_;
  std::set<std::uint64_t> retired_;
  std::set<std::uint64_t> restart_disabled_;
  std::map<std::uint64_t, std::string> refusals_;
  std::vector<std::uint64_t> machines_;  // Excludes most retired machines.
  std::vector<std::unique_ptr<Client>> clients_;
  bool uses_auth_ = false;
  std::vector<std::unique_ptr<Watcher>> watchers_;
  std::uint64_t values_ = 0;  // Makes the values of Put() unique.
};

}  // namespace cairn::sim
