#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "kv/membership/managed/founding.h"
#include "tests/sim/managed/managed_leader.h"

namespace cairn::sim {

// A `cairnd --self-managed` with a fixed peer URL, which is one member after another. It waits as
// kv/node/managed/await_admission.h does, and probes as kv/node/parts/self_management.cc does.
class ManagedHost {
 public:
  // `number` counts from 1, and is the ID that it would found with. It begins stopped and empty.
  ManagedHost(ManagedCluster& managed, std::uint64_t number);

  void Start();  // Does nothing unless it is stopped.
  void Stop();   // By a kill or a power loss.
  void Wipe();   // Also stops it.
  void Rename(std::string name) { name_ = std::move(name); }

  [[nodiscard]] const std::string& url() const { return url_; }
  // Its latest member. Network faults of that machine also apply while the host waits.
  [[nodiscard]] std::uint64_t id() const { return id_; }
  [[nodiscard]] bool has_files() const { return has_files_; }
  [[nodiscard]] bool is_waiting() const { return state_ == State::kWaiting; }
  [[nodiscard]] std::string Describe() const;

 private:
  enum class State : std::uint8_t { kStopped, kWaiting, kMember };
  using OnRound = void (ManagedHost::*)(const kv::ProbeRound&);

  void Tick();
  void Refresh();  // Notices what the Cluster has done to the member's process.
  void Enter(State state);
  void After(SimClock::Micros delay, SimClock::Event event);  // Unless the process or its state ends first.

  [[nodiscard]] bool Reaches(const ManagedHost& peer) const;
  [[nodiscard]] kv::v1::MemberProbe OwnProbe() const;
  absl::StatusOr<kv::v1::MemberProbe> Respond(const kv::v1::MemberProbe& caller);
  void ProbeAll(const std::set<std::string>& urls, OnRound then);

  // While it waits.
  void Wait();
  void Attempt();
  void OnAttemptRound(const kv::ProbeRound& round);
  void EnrollAt(ManagedHost& leader);
  void OnEnrolled(std::optional<raft::NodeId> id);
  void Retry();
  void BecomeMember(std::uint64_t id);

  // As a member.
  void ProbePeers();
  void OnPeerRound(const kv::ProbeRound& round);

  ManagedCluster& managed_;
  Cluster& cluster_;
  const std::uint64_t number_;
  const std::string url_;
  std::string name_;
  std::uint64_t id_;

  // The volume.
  bool has_files_ = false;
  std::set<std::string> recorded_urls_;
  std::set<std::string> stored_contacts_;

  // The process.
  State state_ = State::kStopped;
  std::uint64_t epoch_ = 0;                // A change cancels the pending events.
  std::uint64_t seen_start_ = 0;           // 0: the member is down.
  std::shared_ptr<ManagedLeader> duties_;  // Null unless the member runs. Its callbacks hold it weakly.
  kv::v1::MemberProbe waiting_probe_;
  std::set<std::string> urls_;
  std::set<std::string> contacts_;
  SimClock::Micros waiting_since_ = 0;
  std::uint64_t committed_before_round_ = 0;
};

}  // namespace cairn::sim
