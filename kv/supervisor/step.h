#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cairn/peer_report.pb.h"
#include "kv/model/alarm.h"
#include "kv/model/member_health.h"
#include "kv/supervisor/peer_view.h"
#include "raft/lineage/lineage.h"

namespace cairn::kv::supervisor {

// Constant for one run of a member.
struct Options {
  raft::RunId run;
  raft::Incarnation incarnation;
  std::string name = {};
  std::vector<std::string> peer_urls = {};  // As advertised.
  std::vector<std::string> mount_points = {};
  Timing timing = {};
  std::int64_t priority = 0;
  bool self_managed = false;
  std::string token = {};
  std::uint64_t token_checksum = 0;                     // 0 for the default token.
  std::vector<std::vector<std::string>> founders = {};  // The URLs of each entry in --initial-cluster.
  // The incarnation from a peer's first handshake. The transport records it, so it may change at any time.
  std::function<std::optional<raft::Incarnation>(raft::NodeId)> seen_incarnation = [](raft::NodeId /*peer*/) {
    return std::nullopt;
  };
};

// The member's own state at one moment.
struct Facts {
  Time now;
  std::shared_ptr<const Members> members;
  std::shared_ptr<const Alarms> alarms;
  raft::GroupStatus raft;
  PeerView::Streams streams = {};
  bool is_corrupt = false;
  bool is_stopping = false;
  bool lacks_follow_flag = false;
  std::optional<bool> reaches_etcd = {};  // The one that it follows. Empty: there is none, or it is in doubt.
  bool may_manage = true;                 // No takeover from etcd is in progress.
  std::uint64_t store_bytes = 0;
  std::uint32_t secret_fingerprint = 0;
  std::string secret_error = {};

  [[nodiscard]] ClusterView cluster() const { return {.members = *members, .raft = raft}; }
  // The log holds this entry for good: it is on disk, and no leader overwrites a committed one.
  [[nodiscard]] raft::Index acknowledged() const { return std::min(raft.commit, raft.durable); }
};

// A line for the log.
struct SupervisorEvent {
  bool is_warning = false;
  std::string text;
  std::optional<raft::NodeId> member = {};
  std::string evidence = {};
  const char* evidence_label = "evidence";
};

// What the driver must do after a step. Nothing has happened yet.
struct Acts {
  struct Call {
    std::string url;
    v1::PeerReport request;
    bool asks_status = false;  // If the server is no member of cairn, whether it has data matters.
  };
  struct Stop {
    enum class Kind : std::uint8_t { kRemoved, kIdentityLost };
    Kind kind;
    std::string evidence;
  };

  std::vector<Call> calls = {};          // Each must end in one Supervisor::OnResult(), within Timing::kCall.
  std::vector<raft::NodeId> dials = {};  // These members cannot dial this one.
  std::vector<raft::NodeId> pings = {};  // On the streams with these members.
  std::vector<raft::NodeId> disconnects = {};
  Degradation::Level level = Degradation::Level::kNone;
  std::string degradation = {};
  std::optional<raft::NodeId> transfer_to = {};
  std::optional<std::uint32_t> declares_size = {};  // Propose the first DeclareSize.
  std::optional<std::uint32_t> raises_size = {};    // Propose a later one.
  bool appends_entry = false;                       // Any entry.
  // After a read barrier, propose Supervisor::PlanChange(). Then call OnChangeEnded().
  bool changes_members = false;
  std::optional<Stop> stop = {};
  std::vector<SupervisorEvent> events = {};
  Timing::Duration step_again_in = Timing::kTick;  // At the latest.
};

// What a decision may read.
struct Situation {
  const Options& options;
  const Facts& facts;
  const PeerView& view;
  const raft::LineageTracker& lineage;

  [[nodiscard]] Time now() const { return facts.now; }
  [[nodiscard]] raft::NodeId self() const { return facts.raft.self; }
  [[nodiscard]] const Members& members() const { return *facts.members; }
  [[nodiscard]] raft::EntryId last_entry() const {
    return {.term = facts.raft.last_term, .index = facts.raft.last};
  }

  [[nodiscard]] std::vector<const MemberInfo*> Peers() const {
    std::vector<const MemberInfo*> peers;
    for (const MemberInfo& member : members().members) {
      if (member.id != self()) peers.push_back(&member);
    }
    return peers;
  }

  // Whether every call to a peer has a response or an error from `since` on.
  [[nodiscard]] bool HasAllResults(Time since) const {
    return std::ranges::all_of(Peers(),
                               [&](const MemberInfo* peer) { return view.HasResults(*peer, since); });
  }
};

// And what it may write.
struct Step : Situation {
  // For each URL, the time since which a call should have begun. All rules share one call to it.
  std::map<std::string, Time>& calls;
  Acts& acts;

  void Call(const std::string& url, Time since) const {
    Time& wanted = calls.try_emplace(url, since).first->second;
    wanted = std::max(wanted, since);
  }
  void Call(const MemberInfo& member, Time since) const {
    for (const std::string& url : member.peer_urls) Call(url, since);
  }
  void CallAllPeers(Time since) const {
    for (const MemberInfo* peer : Peers()) Call(*peer, since);
  }
  void StepAgainAt(Time time) const {
    const auto wait = std::chrono::ceil<std::chrono::milliseconds>(time - now());
    acts.step_again_in = std::min(wait, acts.step_again_in);
  }
};

}  // namespace cairn::kv::supervisor
