#include "kv/supervisor/peer_survey.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "raft/base/probe.h"
#include "raft/transport/wire_convert.h"

namespace cairn::kv::supervisor {
namespace {

raft::NodeId MemberOf(const v1::SurveyState& state) { return raft::NodeId{state.header().member_id()}; }

bool IsOfCluster(const Situation& own, const v1::SurveyState& peer) {
  return peer.cluster() == own.facts.raft.cluster.value();
}

bool HasCommitted(const v1::SurveyState& state) { return state.lineage().committed().index() > 0; }

// A crash can take the commit index, so entries may have been acknowledged although none is known committed.
bool HasEntries(const v1::SurveyState& state) {
  return HasCommitted(state) || !state.lineage().uncommitted_terms().empty();
}

bool HasNewIncarnation(const Situation& own, const v1::SurveyState& peer) {
  // After --force-new-cluster, an empty member's flags yield the ID of a removed one, which has no record.
  if (own.members().WasRemoved(MemberOf(peer))) return !IsOfCluster(own, peer) && !HasEntries(peer);
  const MemberInfo* const member = own.members().Find(MemberOf(peer));
  const auto known = member != nullptr && member->incarnation ? member->incarnation
                                                              : own.options.seen_incarnation(MemberOf(peer));
  return known && known->value() != peer.incarnation();
}

// Whether this member has entries, but the peer knows it with another incarnation. That happens after a
// restore that keeps the cluster's ID, until the peer has been restored too.
bool KnowsAnotherDirectory(const Situation& own, const v1::SurveyState& peer) {
  return !own.lineage.log_is_empty() && std::ranges::any_of(peer.lineage().members(), [&](const auto& each) {
    return each.id() == own.self().value() && each.incarnation() != own.options.incarnation.value();
  });
}

// After --force-new-cluster and new members, the original flags yield the IDs of removed members. So a second
// founding responds with other member IDs than this side expects at its URLs.
bool IsRelatedCluster(const Situation& own, const v1::SurveyState& peer) {
  return !IsOfCluster(own, peer) && HasCommitted(peer) && own.members().Find(own.self()) != nullptr &&
         (peer.caller_lost_data() || own.members().WasRemoved(MemberOf(peer)));
}

}  // namespace

void PeerSurvey::OnMembers(const Members& members) {
  std::map<raft::NodeId, raft::Incarnation> published;
  for (const MemberInfo& member : members.members) {
    if (member.incarnation) published.emplace(member.id, *member.incarnation);
  }
  lineage_.SetIncarnations(std::move(published));
}

// This member adopts what a peer knows to be committed, and then votes for no log that lacks it. It learns
// only from a peer that the handshake would admit: the commits of another history would end its voting for
// good. The tracker lists the splits, so its errors need no handling here.
bool PeerSurvey::Compare(const Situation& situation, const v1::SurveyState& peer) {
  const raft::NodeId id = MemberOf(peer);
  const bool is_member = situation.members().Find(id) != nullptr;
  const bool lost = HasNewIncarnation(situation, peer);
  lost_data_.erase(id);
  if (lost && is_member) lost_data_.insert(id);
  if (id == situation.self()) return lost;
  if (!IsOfCluster(situation, peer)) {
    // Empty members derive the ID that a restore or --force-new-cluster has replaced.
    const bool is_split = HasCommitted(peer) && !lineage_.log_is_empty() && is_member;
    is_split ? lineage_.NoteSplit(id, "their cluster IDs differ") : lineage_.Check(id, {}).IgnoreError();
    return lost;
  }
  const raft::Lineage lineage = raft::FromWire(peer.lineage());
  const bool other_history = KnowsAnotherDirectory(situation, peer);
  // Once a leader has published this member's incarnation, the member belongs to a working cluster, and a
  // peer with another history does not stop it from voting.
  const bool is_published = lineage_.known().incarnations.contains(situation.self());
  lineage_.SetOtherHistory(id, other_history && !is_published && !situation.facts.raft.leader);
  const bool learns = !lost && !other_history && !situation.members().WasRemoved(id);
  (learns ? lineage_.Accept(id, lineage) : lineage_.Check(id, lineage)).IgnoreError();
  return lost;
}

absl::Status PeerSurvey::Run(const Step& step, const RunCheck& runs) {
  const Time now = step.now();
  if (!start_) start_ = round_began_ = lacks_entries_since_ = now;
  std::erase_if(lost_data_, [&](raft::NodeId id) { return step.members().Find(id) == nullptr; });
  if (now >= next_expiry_) {
    next_expiry_ = now + Timing::kSplitMemory;
    lineage_.ExpireSplits(step.members().config);
  }
  // A peer that rejects the stream does not send its lineage.
  const bool lacks_stream = std::ranges::any_of(
      step.Peers(), [&](const MemberInfo* peer) { return !step.facts.streams.contains(peer->id); });
  const Time::duration pause = now - round_ended_;
  if (!round_began_ &&
      ((!has_asked_ && pause >= Timing::kPoll) || (!step.facts.raft.leader && pause >= Timing::kRound) ||
       (lacks_stream && pause >= Timing::kRefresh)))
    round_began_ = now;
  if (!has_asked_) step.StepAgainAt(now + Timing::kPoll);
  if (!round_began_) return absl::OkStatus();
  if (step.HasAllResults(*round_began_) ||
      now - *round_began_ >= (lineage_.log_is_empty() ? Timing::kFoundingWait : Timing::kRound))
    return EndRound(step, CollectRound(step, runs));
  step.CallAllPeers(*round_began_);
  return absl::OkStatus();
}

PeerSurvey::Round PeerSurvey::CollectRound(const Situation& situation, const RunCheck& runs) {
  Round round;
  for (const MemberInfo* peer : situation.Peers()) {
    bool responded = false;
    for (const std::string& url : peer->peer_urls) {
      const v1::PeerReport* const report = situation.view.ResponseAt(url, *round_began_);
      if (report == nullptr || runs.Rejects(situation, *report) ||
          (report->has_probe() && !report->has_survey()))
        continue;
      responded = true;
      if (report->has_data() || HasCommitted(report->survey())) last_peer_with_data_ = url;
      round.other_past |= report->has_data();
      if (!report->has_survey()) {
        round.without_survey.push_back(peer->id);
        continue;
      }
      if (!lineage_.log_is_empty() && IsRelatedCluster(situation, report->survey()))
        lineage_.NoteSplit(peer->id, "their cluster IDs differ");
      round.responses.push_back(report->survey());  // A member's successor may respond at its URL.
    }
    round.complete = round.complete && responded;
  }
  return round;
}

// Decides when this member drops what it has learned of another history. A member with an empty log remembers
// that a peer had data, also while that peer is down. Say that n2 and n3 have lost their disks, and n1 is
// stopped for the recovery: if they forgot n1's data, they would found an empty cluster. So they remember it
// until a peer has a leader to join, or all peers respond and are empty too.
//
// Likewise a restored member does not vote while a peer knows it with another directory. That ends when the
// peer leaves the cluster or is being restored too, or when this member's incarnation is published.
void PeerSurvey::Forget(const Situation& situation, const Round& round) {
  const auto led = std::ranges::find_if(round.responses, [&](const v1::SurveyState& peer) {
    return peer.has_leader() && HasCommitted(peer) && IsOfCluster(situation, peer);
  });
  if (led != round.responses.end()) {
    lineage_.ResetIfEmpty(raft::FromWire(led->lineage()));
    if (!lineage_.log_is_empty()) lacks_entries_since_ = situation.now();
  } else if (round.complete && !round.other_past && std::ranges::none_of(round.responses, HasEntries)) {
    lineage_.ResetIfEmpty({});
  }
  const raft::Lineage known = lineage_.known();
  for (const raft::NodeId id : known.other_history) {
    if (known.incarnations.contains(situation.self()) || situation.members().Find(id) == nullptr ||
        std::ranges::count(round.without_survey, id) > 0)
      lineage_.SetOtherHistory(id, false);
  }
}

// A majority on empty or older disks would elect a leader and start a second history. So no member votes
// before it has asked, and an empty one that a peer knows with data stops. The wait for a silent peer is
// bounded, since a cluster must also start with one member down.
absl::Status PeerSurvey::EndRound(const Situation& situation, const Round& round) {
  round_began_.reset();
  round_ended_ = situation.now();
  Forget(situation, round);
  if (round.other_past) lineage_.NoteSomePast();
  for (const v1::SurveyState& peer : round.responses) {
    Compare(situation, peer);
    // A peer's commits count whatever its cluster ID is. A restore changes that ID, while an empty member
    // still derives the old one from its flags.
    if (HasCommitted(peer)) lineage_.NoteSomePast();
    const bool lost = peer.caller_lost_data() && HasEntries(peer) && lineage_.log_is_empty();
    if (!lost) continue;
    CAIRN_PROBE("survey_member_lost_its_data");
    lineage_.NoteSomePast();
    return absl::FailedPreconditionError(fmt::format(
        "member {:x} lost its data: its data directory is empty, but member {:x} has the cluster's data and "
        "knows it with another directory. Bring that directory back, or put a new member in its place "
        "('cairnctl member replace'); if a majority is lost, see \"Recover from lost quorum\" in the "
        "runbook. To start an empty cluster, stop all members and empty all their directories",
        situation.self(), MemberOf(peer)));
  }
  const bool has_past = lineage_.known().committed.index > raft::Index{};
  has_asked_ |= round.complete || situation.facts.raft.leader ||
                situation.now() - *start_ >= (has_past ? Timing::kRound : Timing::kFoundingWait);
  return absl::OkStatus();
}

// Removing the other side's members is how an operator chooses this history.
std::map<raft::NodeId, std::string> PeerSurvey::Splits(const Members& members) const {
  std::map<raft::NodeId, std::string> splits = lineage_.splits();
  std::erase_if(splits, [&](const auto& split) { return members.WasRemoved(split.first); });
  return splits;
}

void PeerSurvey::LogFindings(const Step& step) {
  std::set<std::string> findings;
  const std::map<raft::NodeId, std::string> splits = Splits(step.members());
  for (const auto& [peer, evidence] : splits) {
    findings.insert(fmt::format(
        "split history: this member and member {:x} hold different data ({}), as after "
        "a start on empty or older disks. They exchange nothing, and both keep their data. Stop the "
        "clients and choose one side: see \"Split history\" in the runbook",
        peer, evidence));
  }
  for (const raft::NodeId peer : lost_data_) {
    if (!splits.contains(peer))
      findings.insert(fmt::format("member {:x} lost its data; 'cairnctl doctor' gives the next step", peer));
  }
  const raft::Lineage known = lineage_.known();
  for (const raft::NodeId peer : known.other_history) {
    findings.insert(fmt::format(
        "member {:x} has the cluster's data and knows this member with another directory, so this one does "
        "not vote. If you are restoring a snapshot, restore that member too; if it is gone for good, stop "
        "this member, and delete its file 'lineage'",
        peer));
  }
  const raft::GroupStatus& group = step.facts.raft;
  const bool lacks_entries = !group.leader && has_asked_ && group.config.Contains(group.self) &&
                             !raft::AtLeastAsUpToDate(step.last_entry(), known.committed);
  if (!lacks_entries) lacks_entries_since_ = step.now();
  // A member that lags during an ordinary election causes no warning.
  const bool is_stuck = step.now() - lacks_entries_since_ >= Timing::kStuck;
  if (is_stuck && group.last == raft::Index{}) {
    findings.insert(fmt::format(
        "this member will not found a cluster, because {} has had data. It waits for that cluster's leader; "
        "to start an empty cluster, stop all members and empty all their directories",
        last_peer_with_data_));
  } else if (is_stuck) {
    findings.insert(
        "this member lacks committed entries, and votes only for a member that has them. If none is left, "
        "see \"Recover from lost quorum\" in the runbook");
  }
  for (const std::string& finding : findings) {
    if (!logged_.contains(finding)) step.acts.events.push_back({.is_warning = true, .text = finding});
  }
  logged_ = std::move(findings);
}

}  // namespace cairn::kv::supervisor
