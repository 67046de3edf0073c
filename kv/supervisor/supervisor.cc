#include "kv/supervisor/supervisor.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "kv/model/ctl_command.h"
#include "kv/model/text.h"
#include "kv/supervisor/reports.h"
#include "raft/base/assert.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"
#include "raft/transport/wire_convert.h"

namespace cairn::kv::supervisor {
namespace {

// A member stops only after this many reports that it has lost entries, because the leader's first one may be
// about the disk that it had before its restart.
constexpr int kLossReports = 3;

bool WaitsToJoin(const v1::PeerReport* report) {
  return report != nullptr && (report->probe().state() == v1::MemberProbe::EMPTY ||
                               report->probe().state() == v1::MemberProbe::FORMER);
}

bool SharesHistory(const Situation& situation, const v1::PeerReport& report) {
  if (!report.has_survey() && report.probe().state() != v1::MemberProbe::RUNNING) return false;
  const auto& lineage = report.has_survey() ? report.survey().lineage() : report.probe().lineage();
  return !raft::FindContradiction(situation.lineage.Describe(), raft::FromWire(lineage));
}

// Empty unless this member advertises an address that is not the recorded one. A wildcard names none.
std::string DescribeOtherAddress(const Situation& situation) {
  const std::vector<std::string>& urls = situation.options.peer_urls;
  const MemberInfo* const own = situation.members().Find(situation.self());
  const auto is_wildcard = [](const std::string& url) {
    return url.contains("//0.0.0.0:") || url.contains("//[::]:");
  };
  if (own == nullptr || SharePeerUrl(*own, {.peer_urls = urls}) || std::ranges::all_of(urls, is_wildcard))
    return "";
  return fmt::format("it advertises {}, but is recorded at {}", JoinText(urls, ","),
                     JoinText(own->peer_urls, ","));
}

}  // namespace

Supervisor::Supervisor(Options options, const Facts& facts, raft::LineageTracker& lineage)
    : options_(std::move(options)), lineage_(lineage), start_(facts.now), last_at_start_(facts.raft.last) {
  Enter(Starting());
  Observe(facts);
}

Situation Supervisor::Observe(const Facts& facts) {
  view_.Update(facts.cluster(), facts.streams, facts.now);
  if (std::exchange(members_, facts.members) != facts.members) survey_.OnMembers(*members_);
  return {.options = options_, .facts = facts, .view = view_, .lineage = lineage_};
}

v1::PeerReport Supervisor::OwnReport(const Situation& situation) const {
  v1::PeerReport report = ReportOf(situation, health_.own_report());
  report.set_is_rejected(std::holds_alternative<Rejected>(state_));
  return report;
}

// ---- The peers' reports ----

// Every report passes here once, before anything is taken from it. A copy's lineage could end this member's
// voting, and its health could move the leadership. A removal in another history would stop a healthy member.
Supervisor::Sender Supervisor::Classify(const Situation& situation, const v1::PeerReport& report) {
  using enum Sender::Kind;
  if (SenderOf(report) == situation.self()) return {.kind = kUnadmitted};
  if (ClusterOf(report) != situation.facts.raft.cluster)
    return {.kind = view_.IsSecondProcess(report) ? kUnadmitted : kUnrelated};
  const bool shares_history = SharesHistory(situation, report);
  RunCheck::Verdict verdict = runs_.Judge(
      situation,
      {.member = SenderOf(report),
       .incarnation = raft::Incarnation{report.survey().incarnation()},
       .run = raft::RunId{report.run()},
       .last = raft::Index{shares_history ? report.last_entry().index() : 0},
       .token_checksum = situation.members().HasPeerUrl(report.url(), {}) ? 0 : report.token_checksum()});
  if (verdict.kind != RunCheck::Verdict::Kind::kAdmitted || view_.IsSecondProcess(report))
    return {.kind = kUnadmitted, .rejection = std::move(verdict.evidence)};
  return {.kind = shares_history ? kPeer : kUnrelated};
}

void Supervisor::TakeReport(const Sender& sender, const v1::PeerReport& report) {
  if (sender.kind == Sender::Kind::kUnadmitted) return;
  const MemberInfo* const member = members_->Find(SenderOf(report));
  if (member == nullptr) return;
  if (view_.AddReport(report)) health_.OnReport(report.health());
  if (sender.kind != Sender::Kind::kPeer) return;
  if (report.probe().state() == v1::MemberProbe::RUNNING) duties_.controller().NoteRunning(member->id);
  if (member->incarnation == raft::Incarnation{report.survey().incarnation()})
    runs_.OnAcknowledged(member->id, raft::Index{report.acknowledged()});
}

void Supervisor::OnResult(const Facts& facts, const std::string& url, absl::StatusOr<v1::PeerReport> result) {
  const Situation situation = Observe(facts);
  view_.OnCallEnded(url, std::move(result));
  const v1::PeerReport* const report = view_.ResponseAt(url, facts.now);
  if (report == nullptr) return;
  const Sender sender = Classify(situation, *report);
  TakeReport(sender, *report);
  const v1::MemberProbe& probe = report->probe();
  if (sender.kind != Sender::Kind::kPeer || !options_.self_managed ||
      probe.state() != v1::MemberProbe::RUNNING)
    return;
  if (probe.caller_removed()) {
    Enter(Stopped{.kind = Stopped::Kind::kRemoved,
                  .evidence = fmt::format("member {:x} was removed, as {} reports", situation.self(), url)});
  } else if (probe.caller_lost_entries() && facts.streams.contains(SenderOf(*report))) {
    OnLossReported(facts.now);
  }
}

v1::PeerReport Supervisor::Respond(const Facts& facts, const v1::PeerReport& caller) {
  const Situation situation = Observe(facts);
  const Sender sender = Classify(situation, caller);
  const raft::NodeId id = SenderOf(caller);
  const raft::RunId run{caller.run()};
  const std::string& url = caller.probe().peer_urls().empty() ? caller.url() : caller.probe().peer_urls(0);
  v1::PeerReport response = OwnReport(situation);
  response.set_caller_rejection(sender.rejection);
  if (options_.self_managed) RespondToProbe(situation, caller.probe(), *response.mutable_probe());
  if (ClusterOf(caller) == facts.raft.cluster) {
    response.set_caller_acknowledged(runs_.Acknowledged(id).value());
  } else if (id != raft::NodeId{} && !url.empty() && !facts.members->HasPeerUrl(url, {})) {
    // A caller of another cluster at a member's URL is no stranger: the survey reports it as a split history.
    strangers_.Note(
        {.kind = Strangers::Stranger::OTHER_CLUSTER, .run = run, .name = caller.name(), .url = url},
        facts.now);
  }
  TakeReport(sender, caller);
  switch (sender.kind) {
    case Sender::Kind::kUnadmitted:
      if (sender.rejection.empty() || run == raft::RunId{}) break;
      strangers_.Note({.kind = Strangers::Stranger::COPY,
                       .member = id,
                       .run = run,
                       .name = caller.name(),
                       .url = url,
                       .evidence = sender.rejection},
                      facts.now);
      break;
    case Sender::Kind::kPeer:
      RespondToPeer(situation, caller, response);
      [[fallthrough]];
    case Sender::Kind::kUnrelated:
      if (caller.has_survey())
        response.mutable_survey()->set_caller_lost_data(survey_.Compare(situation, caller.survey()));
      break;
  }
  return response;
}

void Supervisor::RespondToPeer(const Situation& situation, const v1::PeerReport& caller,
                               v1::PeerReport& response) {
  const Facts& facts = situation.facts;
  const raft::NodeId id = SenderOf(caller);
  if (std::ranges::count(caller.receivers(), situation.self().value()) > 0) address_ = Address::kReached;
  if (const MemberInfo* const member = facts.members->Find(id))
    response.set_caller_url_hangs(view_.Hangs(*member));
  response.set_caller_removed(facts.members->WasRemoved(id));
  if (!options_.self_managed || caller.probe().state() != v1::MemberProbe::RUNNING) return;
  if (caller.probe().probe_leader()) {
    losses_.announced = facts.now;
    // A leader that joined after this member's disk was copied is missing from its member list, so this
    // member cannot call back. The leader's call then counts as the report.
    if (facts.raft.leader == id && facts.members->Find(id) == nullptr) OnLossReported(facts.now);
  }
  response.mutable_probe()->set_caller_removed(response.caller_removed());
  response.mutable_probe()->set_caller_lost_entries(duties_.controller().ShouldRejoin(facts.cluster(), id));
}

void Supervisor::OnLossReported(Time now) {
  if (now < losses_.next) return;
  losses_.next = now + Timing::kLossReportGap;
  if (++losses_.count < kLossReports) return;
  Enter(
      Stopped{.kind = Stopped::Kind::kIdentityLost,
              .evidence = "its log lacks entries that it has acknowledged, as on an older copy of its disk"});
}

bool Supervisor::AdmitsStream(const Facts& facts, const raft::Hello& hello, bool dialled) {
  const Situation situation = Observe(facts);
  if (!dialled && hello.receiver == situation.self()) address_ = Address::kReached;
  if (std::holds_alternative<Rejected>(state_)) return false;
  const bool shares_history = !raft::FindContradiction(lineage_.Describe(), hello.lineage);
  const RunCheck::Process process{.member = hello.member,
                                  .incarnation = hello.incarnation,
                                  .run = hello.run,
                                  .last = shares_history ? hello.last : raft::Index{},
                                  .token_checksum = hello.token_checksum,
                                  .was_dialled = dialled};
  return runs_.Judge(situation, process).kind == RunCheck::Verdict::Kind::kAdmitted;
}

// ---- The state ----

void Supervisor::Enter(State state) {
  if (std::holds_alternative<Stopped>(state_)) return;
  state_ = std::move(state);
  lineage_.HoldElections(!std::holds_alternative<Serving>(state_));
}

// Decides whether this process is rejected, and otherwise whether it may vote yet. Peers know different
// things: n1 may know that a copy of n3 has an older log, while n2 does not and admits it. The copy's stream
// with n2 would then keep the real n3 out. So a process gives up all its streams while any peer rejects it.
//
// A process that has a leader is never rejected, since that leader has admitted it. A rejection also does not
// count if it comes from a process that is rejected itself.
State Supervisor::NextState(const Step& step) const {
  std::string evidence = step.facts.raft.leader ? "" : FindRejection(step);
  if (evidence.empty()) return survey_.has_asked() ? State(Serving()) : State(Starting());
  const Rejected* const before = std::get_if<Rejected>(&state_);
  return Rejected{.since = before != nullptr ? before->since : step.now(), .evidence = std::move(evidence)};
}

std::string Supervisor::FindRejection(const Step& step) const {
  for (const MemberInfo* peer : step.Peers()) {
    const v1::PeerReport* const report = view_.ResponseOf(*peer, step.now() - Timing::kCurrent);
    if (report != nullptr && !report->caller_rejection().empty() && !report->is_rejected() &&
        !runs_.Rejects(step, *report))
      return report->caller_rejection();
  }
  return "";
}

// ---- The step ----

Acts Supervisor::RunStep(const Facts& facts, std::optional<Sample> sample) {
  Acts acts;
  std::map<std::string, Time> calls;
  const Step step{Observe(facts), calls, acts};
  runs_.Run(step, lineage_);
  const absl::Status has_data = survey_.Run(step, runs_);
  Enter(has_data.ok()
            ? NextState(step)
            : Stopped{.kind = Stopped::Kind::kIdentityLost, .evidence = std::string(MessageOf(has_data))});
  if (const Stopped* const stopped = std::get_if<Stopped>(&state_)) return {.stop = *stopped};
  const bool has_health_reports = health_.Run(step, std::move(sample));
  const Rejected* const rejected = std::get_if<Rejected>(&state_);
  rejected != nullptr ? RunRejected(step, *rejected) : RunMember(step, has_health_reports);
  survey_.LogFindings(step);
  strangers_.Run(step);
  MakeCalls(step);
  CheckInvariants(step);
  return acts;
}

// A member without a leader begins to serve local reads after some seconds. A copy would serve its old data
// for as long as it runs, so it sends its clients away before that.
void Supervisor::RunRejected(const Step& step, const Rejected& rejected) {
  if (step.now() - rejected.since >= Timing::kRejectedServing) {
    step.acts.level = Degradation::Level::kStalled;
    step.acts.degradation =
        "the other members do not admit this process: " + EscapeUnprintable(rejected.evidence);
  }
  step.acts.disconnects.clear();
  for (const auto& [id, stream] : step.facts.streams) step.acts.disconnects.push_back(id);
  step.CallAllPeers(step.now() - Timing::RetryPause(step.now() - rejected.since) + Timing::kPoll);
  strangers_.Note({.kind = Strangers::Stranger::COPY,
                   .member = step.self(),
                   .name = options_.name,
                   .url = options_.peer_urls.empty() ? "" : options_.peer_urls.front(),
                   .evidence = rejected.evidence},
                  step.now());
}

void Supervisor::RunMember(const Step& step, bool has_health_reports) {
  const raft::GroupStatus& status = step.facts.raft;
  CheckAddress(step);
  // The member with the lower ID usually dials. If a peer's calls to this member's URL hang, this member
  // dials at once, because a leader that needs it for its quorum would resign in the meantime.
  for (const MemberInfo* peer : step.Peers()) {
    const v1::PeerReport* const report = view_.ResponseOf(*peer, step.now() - Timing::kTick);
    if (report != nullptr && report->caller_url_hangs() && !step.facts.streams.contains(peer->id))
      step.acts.dials.push_back(peer->id);
  }
  const std::vector<raft::NodeId> staying =
      options_.self_managed ? duties_.Run(step) : std::vector<raft::NodeId>();
  // A follower that lacks acknowledged entries gets them again only from a new leader. The leadership moves
  // for that only if the follower is a copy that ran beside the member's previous process. Any other loss
  // points to a faulty disk, and stays visible. A self-managed member replaces itself instead.
  const auto has_moved = [&](raft::NodeId id) { return strangers_.WasCopy(step.facts, id); };
  leadership_.Run(step, health_, has_health_reports, staying,
                  !options_.self_managed && std::ranges::any_of(status.lost_acknowledged, has_moved));
  Announce(step);
  if (options_.self_managed) ProbeAbsentMembers(step);
}

// A member that has moved works without 'member update', but can be sent no snapshot, and its old host is
// still at the recorded URL. Only a person knows whether it has moved for good.
void Supervisor::CheckAddress(const Step& step) {
  if (address_ != Address::kUnconfirmed || step.now() - start_ < Timing::kGrace || !step.facts.raft.leader ||
      step.facts.streams.empty())
    return;
  std::string evidence = DescribeOtherAddress(step);
  if (evidence.empty()) return;
  address_ = Address::kDiffers;
  step.acts.events.push_back(
      {.is_warning = true,
       .text = fmt::format(
           "no peer reaches this member at its recorded URL; if it has moved, run `{}`",
           CtlCommand(*step.facts.members, fmt::format("member update {:x} --peer-urls {}", step.self(),
                                                       ShellWord(JoinText(options_.peer_urls, ","))))),
       .evidence = std::move(evidence)});
}

// Reports stay valid while their streams last, so an idle cluster exchanges none. Only the leader sees what a
// member acknowledges, so the member tells the others: as soon as it has more than the directory on which it
// started, and then once a minute.
void Supervisor::Announce(const Step& step) {
  const Facts& facts = step.facts;
  const bool tells_progress =
      facts.acknowledged() > last_at_start_ &&
      (announced_.acknowledged <= last_at_start_ || facts.now - announced_at_ >= Timing::kRecord);
  const Announced announced{.streams = facts.streams,
                            .is_corrupt = facts.is_corrupt,
                            .lacks_follow_flag = facts.lacks_follow_flag,
                            .reaches_etcd = facts.reaches_etcd == true,
                            .secret_fingerprint = facts.secret_fingerprint,
                            .acknowledged = tells_progress ? facts.acknowledged() : announced_.acknowledged};
  if (std::exchange(announced_, announced) != announced) announced_at_ = facts.now;
  for (const MemberInfo* peer : step.Peers()) {
    if (!facts.streams.contains(peer->id)) continue;
    step.Call(*peer, announced_at_);
    const auto was_told = [&](const std::string& url) {
      return view_.ResponseAt(url, announced_at_) != nullptr;
    };
    if (view_.ConnectedReport(peer->id) == nullptr || std::ranges::none_of(peer->peer_urls, was_told))
      step.Call(*peer, facts.now - Timing::kRefresh);
  }
}

// Calls the members that have no stream. An empty process at such a URL learns of the cluster from the call,
// and this member learns from the response if it was removed. The founders' URLs are called too while this
// member has no leader, since all peers that it knows may have been replaced. They are also called if no
// founder is a member any longer, because only these calls keep empty founders from founding a second
// cluster.
void Supervisor::ProbeAbsentMembers(const Step& step) {
  const Facts& facts = step.facts;
  const Time since = facts.now - Timing::kProbe;
  const auto has_stayed = [&](const std::vector<std::string>& urls) {
    return std::ranges::any_of(urls,
                               [&](const std::string& url) { return facts.members->HasPeerUrl(url, {}); });
  };
  if (!facts.raft.leader || std::ranges::none_of(options_.founders, has_stayed)) {
    for (const std::vector<std::string>& urls : options_.founders) {
      for (const std::string& url : urls) {
        if (std::ranges::count(options_.peer_urls, url) == 0) step.Call(url, since);
      }
    }
  }
  for (const MemberInfo* peer : step.Peers()) {
    if (!facts.streams.contains(peer->id) || duties_.controller().ShouldRejoin(facts.cluster(), peer->id))
      step.Call(*peer, since);
    if (losses_.announced && facts.now - *losses_.announced < Timing::kLossAnnouncement)
      step.Call(*peer, std::min(since, *losses_.announced));
  }
}

void Supervisor::MakeCalls(const Step& step) {
  for (const std::string& url : view_.BeginCalls(step.calls, step.members())) {
    Acts::Call call{.url = url, .request = OwnReport(step), .asks_status = lineage_.log_is_empty()};
    for (const MemberInfo& member : step.members().members) {
      if (std::ranges::count(member.peer_urls, url) == 0) continue;
      call.request.add_receivers(member.id.value());
      if (options_.self_managed && duties_.controller().ShouldRejoin(step.facts.cluster(), member.id))
        call.request.mutable_probe()->set_probe_leader(true);
    }
    // A URL that is only in the flags belongs to no member, so the process there gets no survey and no health
    // report.
    if (call.request.receivers().empty()) {
      call.request.clear_survey();
      call.request.clear_health();
    }
    step.acts.calls.push_back(std::move(call));
  }
}

void Supervisor::CheckInvariants(const Step& step) const {
  const Acts& acts = step.acts;
  const raft::GroupStatus& status = step.facts.raft;
  const bool manages = acts.changes_members || acts.declares_size || acts.raises_size;
  // A vote before the survey could elect a log that lacks committed entries.
  if (std::holds_alternative<Serving>(state_)) CAIRN_ASSERT(survey_.has_asked(), "it votes without asking");
  if (const Rejected* const rejected = std::get_if<Rejected>(&state_)) {
    CAIRN_ASSERT(!rejected->evidence.empty(), "it waits without evidence");
    CAIRN_ASSERT(!status.leader, "it is displaced while member {:x} leads",
                 status.leader.value_or(raft::NodeId{}));
    CAIRN_ASSERT(acts.disconnects.size() == step.facts.streams.size(), "a rejected process keeps a stream");
    CAIRN_ASSERT(!acts.appends_entry, "a rejected process proposes");
  }
  // The evidence for these acts is the leader's view of its followers.
  if (manages || acts.transfer_to) CAIRN_ASSERT(status.is_leader(), "a follower acts as the leader");
  if (manages) CAIRN_ASSERT(options_.self_managed, "it changes the membership without --self-managed");
  if (acts.transfer_to) {
    CAIRN_ASSERT(acts.transfer_to != status.self, "it transfers the leadership to itself");
    CAIRN_ASSERT(status.config.IsVoter(*acts.transfer_to), "successor {:x} does not vote", *acts.transfer_to);
  }
  runs_.CheckInvariants(step);
}

// ---- For the driver's other threads ----

absl::StatusOr<MembershipController::Enrollment> Supervisor::PlanEnrollment(const Facts& facts,
                                                                            const Applicant& applicant) {
  const Situation situation = Observe(facts);
  absl::StatusOr<MembershipController::Enrollment> enrollment = duties_.PlanEnrollment(situation, applicant);
  for (const MemberInfo& member : facts.members->members) {
    if (absl::IsUnavailable(enrollment.status()) && member.name == applicant.member.name &&
        !SharePeerUrl(member, applicant.member) && IsActive(facts.cluster(), member.id)) {
      strangers_.Note({.kind = Strangers::Stranger::NAMESAKE,
                       .member = member.id,
                       .name = member.name,
                       .url = applicant.member.peer_urls.front()},
                      facts.now);
    }
  }
  return enrollment;
}

std::optional<raft::NodeId> Supervisor::ChooseSuccessor(const Facts& facts) {
  return supervisor::ChooseSuccessor(LeaveReason::kStopping, Observe(facts), health_);
}

void Supervisor::Describe(const Facts& facts, cairn::v1::MemberDetails& details) {
  const Situation situation = Observe(facts);
  details.mutable_last_entry()->set_term(facts.raft.last_term.value());
  details.mutable_last_entry()->set_index(facts.raft.last.value());
  const raft::EntryId committed = lineage_.known().committed;
  details.mutable_known_commit()->set_term(committed.term.value());
  details.mutable_known_commit()->set_index(committed.index.value());
  for (const auto& [peer, evidence] : survey_.Splits(*facts.members)) {
    cairn::v1::MemberDetails::Split& split = *details.add_splits();
    split.set_member(peer.value());
    split.set_evidence(evidence);
  }
  details.set_symptom(health_.own_report().symptom());
  details.set_degraded(health_.own_report().degraded());
  strangers_.Describe(facts.now, details);
  if (address_ == Address::kDiffers) details.set_address_problem(DescribeOtherAddress(situation));
  for (const std::string& url : options_.peer_urls) details.add_advertised_peer_urls(url);
  if (options_.self_managed) {
    details.set_self_managed(true);
    details.set_declared_size(facts.members->declared_size);
    details.set_membership_problem(duties_.obstacle());
    DescribeReplacementProblems(situation, duties_.controller().backoff(), details);
  }
  for (auto& link : *details.mutable_links()) {
    const raft::NodeId id{link.to()};
    link.set_new_directory(!link.stream() && survey_.lost_data().contains(id));
    // A stalled member may be unable to complete its own diagnosis, so its peers report it too.
    const v1::HealthReport* const report = health_.ReportOf(view_, id);
    if (report != nullptr && report->degraded()) link.set_degradation(report->symptom());
    const MemberInfo* const peer = facts.members->Find(id);
    link.set_waits_to_join(peer != nullptr && !link.stream() &&
                           std::ranges::any_of(peer->peer_urls, [&](const std::string& url) {
                             return WaitsToJoin(view_.ResponseAt(url, facts.now - Timing::kCurrent));
                           }));
  }
}

}  // namespace cairn::kv::supervisor
