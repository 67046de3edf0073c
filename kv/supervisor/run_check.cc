#include "kv/supervisor/run_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/join_text.h"
#include "raft/transport/wire_convert.h"

namespace cairn::kv::supervisor {
namespace {

using Verdict = RunCheck::Verdict;

constexpr std::size_t kMaxClaims = 64;

Verdict Rejection(std::string evidence) {
  return {.kind = Verdict::Kind::kRejected, .evidence = std::move(evidence)};
}

bool HasItsStream(const Situation& situation, const RunCheck::Process& process) {
  const auto stream = situation.facts.streams.find(process.member);
  return stream != situation.facts.streams.end() && stream->second.run == process.run;
}

// The connected peers whose last report lists a stream with another process of the same member.
std::vector<const MemberInfo*> WitnessesAgainst(const Situation& situation,
                                                const RunCheck::Process& process) {
  std::vector<const MemberInfo*> witnesses = situation.Peers();
  std::erase_if(witnesses, [&](const MemberInfo* peer) {
    const v1::PeerReport* const report = situation.view.ConnectedReport(peer->id);
    return report == nullptr || std::ranges::none_of(report->streams(), [&](const auto& stream) {
             return stream.member() == process.member.value() && stream.run() != process.run.value();
           });
  });
  return witnesses;
}

// Whether the process's --initial-cluster-token shows that it is meant for another cluster. etcd ignores the
// token on a restart, so operators drop or change it, and a mere difference proves nothing. It counts only if
// the process advertises a new URL, its token differs from this member's and from every reported one, and
// none of these tokens is the default.
bool HasForeignToken(const Situation& situation, const RunCheck::Process& process) {
  const auto differs = [&](std::uint64_t token) { return token != 0 && token != process.token_checksum; };
  return process.token_checksum != 0 && differs(situation.options.token_checksum) &&
         std::ranges::all_of(situation.view.all(),
                             [&](const auto& peer) { return differs(peer.second.report.token_checksum()); });
}

// The last entries of all other voters; nullopt unless each has just reported.
std::optional<std::vector<raft::EntryId>> LastEntriesOfVoters(const Situation& situation) {
  const Time since = situation.now() - Timing::kCurrent;
  std::vector<raft::EntryId> entries;
  for (const MemberInfo* voter : situation.Peers()) {
    if (!situation.members().config.IsVoter(voter->id)) continue;
    const PeerView::Peer* const peer = situation.view.Find(voter->id);
    const v1::PeerReport* const report =
        peer != nullptr && peer->time >= since ? &peer->report : situation.view.ResponseOf(*voter, since);
    if (report == nullptr) return std::nullopt;
    entries.push_back(raft::FromWire(report->last_entry()));
  }
  return entries;
}

}  // namespace

RunCheck::RunCheck(const raft::Lineage& recorded) {
  for (const auto& [id, index] : recorded.acknowledged)
    peers_[id] = {.acknowledged = index, .recorded = index};
}

// ---- The verdict ----

Verdict RunCheck::Judge(const Situation& situation, const Process& process) {
  if (situation.members().Find(process.member) == nullptr || process.member == situation.self() ||
      HasItsStream(situation, process))
    return {.kind = Verdict::Kind::kAdmitted};
  auto claim = std::ranges::find_if(claims_, [&](const Claim& each) {
    return each.process.member == process.member && each.process.run == process.run;
  });
  if (claim == claims_.end()) {
    if (claims_.size() == kMaxClaims) claims_.erase(std::ranges::min_element(claims_, {}, &Claim::last));
    claim = claims_.insert(claims_.end(), {.process = process, .first = situation.now(), .last = {}});
    raft::Index& claimed = peers_[process.member].claimed;
    claimed = std::max(claimed, process.last);
  }
  // The longest log that the process has reported counts: it may already be catching up from the leader, and
  // its hellos and reports can arrive out of order.
  const raft::Index earlier_last = std::exchange(claim->process, process).last;
  if (process.last != raft::Index{}) claim->process.last = std::max(process.last, earlier_last);
  claim->last = situation.now();
  if (process.last >= Acknowledged(process.member) && !HasForeignToken(situation, process))
    NoteRival(situation, process.member, process.run);
  return VerdictOn(situation, *claim);
}

void RunCheck::NoteRival(const Situation& situation, raft::NodeId member, raft::RunId run) {
  const v1::PeerReport* const at_url =
      situation.view.ResponseOf(*situation.members().Find(member), situation.now() - Timing::kCurrent);
  if (at_url == nullptr || at_url->run() == run.value()) return;
  for (Claim& claim : claims_)
    claim.has_met_rival |= claim.process.member == member && claim.process.run.value() == at_url->run();
}

bool RunCheck::Rejects(const Situation& situation, const v1::PeerReport& report) const {
  return situation.view.IsSecondProcess(report) || std::ranges::any_of(claims_, [&](const Claim& each) {
           return each.process.member == SenderOf(report) && each.process.run.value() == report.run() &&
                  VerdictOn(situation, each).kind == Verdict::Kind::kRejected;
         });
}

// Decides whether a process may act as the member that it names. It is admitted unless there is evidence
// against it, and is kept waiting while that is gathered. The evidence, in order:
//
// 1. This member or a connected peer has a stream with another process of that member.
// 2. The process is not at the recorded URL, and another one responds there, or its token is foreign.
// 3. Its log lacks entries that the member has acknowledged (VerdictOnOlderLog()).
//
// A copy of n3 that starts beside n3 is rejected by the first rule. If n3 is stopped and its current
// directory starts on another host, no rule applies, and that process is n3.
Verdict RunCheck::VerdictOn(const Situation& situation, const Claim& claim) const {
  const Process& process = claim.process;
  const MemberInfo* const member = situation.members().Find(process.member);
  if (member == nullptr || HasItsStream(situation, process)) return {.kind = Verdict::Kind::kAdmitted};
  const Time recently = std::max(claim.first, situation.now() - Timing::kCurrent);
  const Time::duration waited = situation.now() - claim.first;
  const Timing& timing = situation.options.timing;

  // The process that is connected stays, wherever it runs: it has the member's latest vote and entries, and
  // two processes could vote twice in one term. A stream with another peer counts too, or a partition between
  // the member and this one would let a copy in.
  constexpr const char* kConnected = "member {:x} is connected to another process with its identity";
  if (situation.facts.streams.contains(member->id))
    return Rejection(fmt::format(kConnected, situation.self()));
  // The rules below tell apart processes that run on copies of one data directory. They do not apply to a
  // caller that has sent only a probe, which has no run ID, or to a process without the member's recorded
  // incarnation. The transport's handshake rejects a wrong incarnation.
  if (process.run == raft::RunId{} || member->incarnation != process.incarnation)
    return {.kind = Verdict::Kind::kAdmitted};
  const std::vector<const MemberInfo*> witnesses = WitnessesAgainst(situation, process);
  for (const MemberInfo* witness : witnesses) {
    if (situation.view.Find(witness->id)->time >= recently)
      return Rejection(fmt::format(kConnected, witness->id));
  }
  if (!witnesses.empty() && waited < timing.presence()) return {.kind = Verdict::Kind::kKeptWaiting};
  if (peers_.at(member->id).admitted == process.run) return {.kind = Verdict::Kind::kAdmitted};

  // Of two processes without a stream, as after a power cut, the one at the recorded URL is the member, since
  // the operator has put that URL there. Without this rule, copies that have found each other would capture
  // an original that starts. A process at that URL is no evidence while any peer rejects it, or two peers
  // could each keep one of the two out.
  const v1::PeerReport* const at_url = situation.view.ResponseOf(*member, recently);
  const bool is_at_url = process.was_dialled || (at_url != nullptr && at_url->run() == process.run.value());
  if (!is_at_url) {
    if (at_url != nullptr && at_url->run() != 0 && !at_url->is_rejected())
      return Rejection(
          fmt::format("another process with its identity runs at {}", JoinText(member->peer_urls, ",")));
    const bool has_searched =
        situation.view.HasResults(*member, claim.first) || situation.view.Hangs(*member);
    if (waited < timing.twin_search() && !has_searched) return {.kind = Verdict::Kind::kKeptWaiting};
    if (HasForeignToken(situation, process))
      return Rejection("its --initial-cluster-token differs from the other members'");
  }
  return HasOlderLog(process) ? VerdictOnOlderLog(situation, claim, is_at_url)
                              : Verdict{.kind = Verdict::Kind::kAdmitted};
}

bool RunCheck::HasOlderLog(const Process& process) const {
  return process.last != raft::Index{} && process.last < Acknowledged(process.member);
}

// A log that lacks what its member has acknowledged would vote for a candidate that lacks it too, and the two
// would lose that write. Elsewhere it is a copy. At the recorded URL it may be all that is left of the
// member, as after a restored machine image, and must be able to catch up. So it is admitted there, but only
// by a member that has every committed entry: one that is up to date with a leader, or has the longest log of
// all voters. If the current directory has run elsewhere meanwhile, it is the old host of a member that
// moved, and stays out.
Verdict RunCheck::VerdictOnOlderLog(const Situation& situation, const Claim& claim, bool is_at_url) const {
  const Process& process = claim.process;
  const std::string evidence =
      fmt::format("its log ends at index {}, before entries that the member has acknowledged", process.last);
  if (claim.has_met_rival) return Rejection(evidence + ", and another process has had them");
  if (!is_at_url || situation.now() - claim.first < situation.options.timing.presence())
    return Rejection(evidence);

  const raft::GroupStatus& status = situation.facts.raft;
  const std::optional<std::vector<raft::EntryId>> needed =
      status.leader ? std::vector<raft::EntryId>{{.term = status.term, .index = {}},
                                                 situation.lineage.known().committed}
                    : LastEntriesOfVoters(situation);
  if (!needed)
    return Rejection(evidence +
                     ", and a voter that may have them does not respond; if that one is lost, see \"Recover "
                     "from lost quorum\" in the runbook");
  const bool has_all = std::ranges::all_of(
      *needed, [&](const raft::EntryId& id) { return raft::AtLeastAsUpToDate(situation.last_entry(), id); });
  return {.kind = has_all ? Verdict::Kind::kAdmitted : Verdict::Kind::kKeptWaiting};
}

// ---- Gathering the evidence ----

void RunCheck::Run(const Step& step, raft::LineageTracker& lineage) {
  std::erase_if(claims_, [&](const Claim& each) {
    return step.members().Find(each.process.member) == nullptr || HasItsStream(step, each.process) ||
           step.now() - each.last > Timing::kCurrent;
  });
  for (const auto& [id, stream] : step.facts.streams) peers_[id].admitted = stream.run;
  for (const raft::FollowerStatus& follower : step.facts.raft.followers)
    OnAcknowledged(follower.id, std::min(follower.match, step.facts.raft.commit));
  std::erase_if(peers_, [&](const auto& each) { return step.members().Find(each.first) == nullptr; });
  for (Claim& claim : claims_) Investigate(step, claim);
  for (auto& [id, peer] : peers_) CheckDisputedStream(step, id, peer);
  RecordAcknowledged(step, lineage);
}

// Gathers the evidence on a process that is not admitted, by calling its member's recorded URL and the peers
// that are connected to another process of that member.
//
// In an idle cluster a rejected copy would keep a current log, and take the member's place at its next
// restart. So if the copy's log ends where this member's does, say at index 100, this member proposes an
// entry. Only the real member gets entry 101, and once it has acknowledged that, the copy has an older log
// for good.
void RunCheck::Investigate(const Step& step, Claim& claim) const {
  const Verdict::Kind verdict = VerdictOn(step, claim).kind;
  if (verdict == Verdict::Kind::kAdmitted) return;
  const Time since = std::max(claim.first, step.now() - Timing::RetryPause(step.now() - claim.first));
  step.Call(*step.members().Find(claim.process.member), since);
  for (const MemberInfo* witness : WitnessesAgainst(step, claim.process)) step.Call(*witness, since);
  const raft::GroupStatus& status = step.facts.raft;
  if (verdict != Verdict::Kind::kRejected || !status.leader || status.last != claim.process.last ||
      step.now() < claim.next_entry)
    return;
  claim.next_entry = step.now() + Timing::kEntryForClaim;
  step.acts.appends_entry = true;
}

// Pings a member's stream while another process claims to be that member, and closes it if nothing arrives. A
// stream is evidence only while its process runs. After a host has lost power, its stream would otherwise
// keep the restarted member out until it times out.
void RunCheck::CheckDisputedStream(const Step& step, raft::NodeId member, Peer& peer) {
  const auto stream = step.facts.streams.find(member);
  if (stream == step.facts.streams.end() ||
      std::ranges::none_of(claims_, [&](const Claim& each) { return each.process.member == member; }))
    return peer.ping.reset();
  if (!peer.ping || peer.ping->stream != stream->second) {
    peer.ping = {.stream = stream->second, .sent = step.now()};
    step.acts.pings.push_back(member);
  }
  const bool has_responded = stream->second.frames_received > peer.ping->stream.frames_received;
  if (has_responded) NoteRival(step, member, stream->second.run);
  if (step.now() - peer.ping->sent < step.options.timing.presence()) return;
  peer.ping.reset();
  if (has_responded) return;
  step.acts.disconnects.push_back(member);
  step.acts.events.push_back(
      {.text = "closing the stream with a member, because another process of it has called",
       .member = member,
       .evidence = "the stream has not responded to a ping"});
}

// Decides when to store, in the lineage, the index that each peer has acknowledged. After a power cut, only
// this record shows that a peer's old host boots with an older log. A record for each entry would double the
// syncs, so one is written once a minute.
//
// It is written at once when a peer passes the log with which one of its processes started, since that
// directory may have just been copied. If n3 starts with a log that ends at index 100, its acknowledgement of
// 101 is recorded without delay, and exposes the directory that stayed behind.
void RunCheck::RecordAcknowledged(const Step& step, raft::LineageTracker& lineage) {
  const bool is_due = std::ranges::any_of(peers_, [&](const auto& each) {
    const Peer& peer = each.second;
    const bool exposes_claim = peer.recorded <= peer.claimed && peer.claimed < peer.acknowledged;
    return exposes_claim || (peer.recorded < peer.acknowledged && step.now() >= next_record_);
  });
  if (!is_due) return;
  next_record_ = step.now() + Timing::kRecord;
  std::map<raft::NodeId, raft::Index> record;
  for (auto& [id, peer] : peers_) record[id] = peer.recorded = peer.acknowledged;
  lineage.SetAcknowledged(std::move(record));
}

raft::Index RunCheck::Acknowledged(raft::NodeId member) const {
  const auto found = peers_.find(member);
  return found == peers_.end() ? raft::Index{} : found->second.acknowledged;
}

void RunCheck::OnAcknowledged(raft::NodeId member, raft::Index index) {
  raft::Index& acknowledged = peers_[member].acknowledged;
  acknowledged = std::max(acknowledged, index);
}

void RunCheck::CheckInvariants(const Step& step) const {
  CAIRN_ASSERT(claims_.size() <= kMaxClaims, "claims={}", claims_.size());
  for (const auto& [id, peer] : peers_) {
    // A record that is too high would reject the member itself.
    CAIRN_ASSERT(peer.recorded <= peer.acknowledged, "member={:x} recorded={} acknowledged={}", id,
                 peer.recorded, peer.acknowledged);
    if (peer.ping)
      CAIRN_ASSERT(step.facts.streams.contains(id), "a ping to member {:x} outlasts its stream", id);
  }
  for (const Claim& claim : claims_) {
    const raft::NodeId id = claim.process.member;
    const Verdict verdict = VerdictOn(step, claim);
    // The process that runs is never displaced.
    if (step.facts.streams.contains(id))
      CAIRN_ASSERT(verdict.kind == Verdict::Kind::kRejected, "member {:x} has two processes", id);
    // Without evidence, nobody waits longer than the search for it takes.
    if (verdict.kind == Verdict::Kind::kKeptWaiting && !HasOlderLog(claim.process))
      CAIRN_ASSERT(step.now() - claim.first < step.options.timing.presence(),
                   "member {:x} waits without evidence", id);
  }
}

}  // namespace cairn::kv::supervisor
