#pragma once

#include <absl/status/status.h>

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "kv/supervisor/run_check.h"
#include "kv/supervisor/step.h"

namespace cairn::kv::supervisor {

// Compares this member's history with its peers' (docs/internals/membership.md). It asks them in rounds: at
// the start, while there is no leader, and now and then while one has no stream.
class PeerSurvey {
 public:
  // `lineage` must outlive it.
  explicit PeerSurvey(raft::LineageTracker& lineage) : lineage_(lineage) {}

  void OnMembers(const Members& members);  // Call when they have changed.
  // Learns from a caller. Returns whether this member knows it with another data directory.
  bool Compare(const Situation& situation, const v1::SurveyState& peer);
  // FailedPrecondition: this member has lost its data, and must stop.
  absl::Status Run(const Step& step, const RunCheck& runs);
  void LogFindings(const Step& step);

  // Whether the peers have had their time to tell what is committed, so that this member may vote.
  [[nodiscard]] bool has_asked() const { return has_asked_; }
  // The peers whose last report came from a new data directory.
  [[nodiscard]] const std::set<raft::NodeId>& lost_data() const { return lost_data_; }
  // The peers with another history, each with the evidence.
  [[nodiscard]] std::map<raft::NodeId, std::string> Splits(const Members& members) const;

 private:
  struct Round {
    std::vector<v1::SurveyState> responses = {};
    bool complete = true;                           // Every peer responded.
    bool other_past = false;                        // A peer that does not serve the survey has data.
    std::vector<raft::NodeId> without_survey = {};  // Those peers; one may be converting etcd's files.
  };

  [[nodiscard]] Round CollectRound(const Situation& situation, const RunCheck& runs);
  void Forget(const Situation& situation, const Round& round);
  absl::Status EndRound(const Situation& situation, const Round& round);

  raft::LineageTracker& lineage_;
  std::optional<Time> start_;  // Of the first round.
  bool has_asked_ = false;
  std::optional<Time> round_began_;  // Set during a round.
  Time round_ended_;
  Time next_expiry_;
  Time lacks_entries_since_;  // And has no leader to get them from.
  std::set<raft::NodeId> lost_data_;
  std::set<std::string> logged_;
  std::string last_peer_with_data_ = "a peer";
};

}  // namespace cairn::kv::supervisor
