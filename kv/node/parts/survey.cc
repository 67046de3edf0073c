#include <absl/synchronization/mutex.h>
#include <fmt/format.h>
#include <pthread.h>

#include <algorithm>
#include <atomic>
#include <map>
#include <set>
#include <string>
#include <thread>

#include "etcd/rpc.pb.h"
#include "kv/api/async/sleep.h"
#include "kv/api/protocol/peer_calls.h"
#include "kv/api/protocol/peer_messages.h"
#include "kv/membership/lineage_file.h"
#include "kv/membership/membership_monitor.h"
#include "kv/membership/peer_channel.h"
#include "kv/membership/peer_survey.h"
#include "kv/node/parts/parts.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/status.h"

namespace cairn::kv::node {
namespace {

// A member that lags during an ordinary election causes no warning.
constexpr int kLeaderlessRoundsBeforeWarning = 3;
// A step takes about a second.
constexpr std::uint64_t kStepsPerRoundUnderLeader = 5;
constexpr std::uint64_t kStepsPerExpiry = 30;

// For an earlier release, etcd, or a member that converts etcd's files. Only a server with data rejects the
// call for lack of a user, or does not serve it. Nullopt: no response.
std::optional<bool> HasDataByStatus(const api::PeerResult<etcdserverpb::StatusResponse>& result) {
  if (result.response.has_header()) return result.response.raftindex() > 0;
  switch (result.status.error_code()) {
    case grpc::StatusCode::INVALID_ARGUMENT:
    case grpc::StatusCode::PERMISSION_DENIED:
    case grpc::StatusCode::UNAUTHENTICATED:
    case grpc::StatusCode::UNIMPLEMENTED:
      // gRPC gives these codes also to a proxy's HTTP errors.
      if (result.status.error_message().starts_with("Received http2 header with status")) return std::nullopt;
      return true;
    default:
      return std::nullopt;
  }
}

// After --force-new-cluster and new members, the original flags yield the IDs of removed members. So a second
// founding responds with other member IDs than this side expects at its URLs.
bool IsRelatedCluster(const v1::SurveyState& own, const Members& members, const v1::SurveyState& peer) {
  return peer.cluster() != own.cluster() && peer.lineage().committed().index() > 0 &&
         members.Find(raft::NodeId{own.header().member_id()}) != nullptr &&
         (peer.caller_lost_data() || members.WasRemoved(raft::NodeId{peer.header().member_id()}));
}

// Runs a member's PeerSurvey on the thread "cairn-survey", records its lineage, and reports what it finds.
class SurveyPart final : public Part {
 public:
  SurveyPart(const NodeStorage& storage, const raft::Group& group, raft::TlsCredentialsFor tls);

  void Start() override;
  absl::Status Step(const Tick& tick) override;
  bool ServePeer(raft::UnaryRequest& request) override;
  void Describe(cairn::v1::MemberDetails& details) const override;
  void AddMetrics(api::MetricFamilies& out) override;

 private:
  void Run(const std::stop_token& stop);
  [[nodiscard]] PeerSurvey::Round AskPeers(const std::stop_token& stop);
  void Record(bool with_commit_index);
  void LogFindings();
  [[nodiscard]] std::map<raft::NodeId, std::string> Splits() const;

  const NodeStorage& storage_;
  const raft::Group& group_;
  const raft::TlsCredentialsFor tls_;
  PeerSurvey survey_;

  // The thread's own.
  raft::Lineage recorded_;
  bool record_failed_ = false;
  int leaderless_rounds_ = 0;
  std::set<std::string> logged_;
  std::string last_peer_with_data_;

  std::atomic<bool> lacks_stream_{false};
  mutable absl::Mutex mu_;
  absl::Status status_ ABSL_GUARDED_BY(mu_);
  std::jthread thread_;
};

PeerSurvey::Round SurveyPart::AskPeers(const std::stop_token& stop) {
  const std::shared_ptr<const Members> members = storage_.database().members();
  const v1::SurveyState own = survey_.OwnState();
  const bool is_empty = storage_.lineage().log_is_empty();
  const auto timeout = is_empty ? PeerSurvey::kFoundingWait : PeerSurvey::kRestartWait;
  std::set<std::uint64_t> silent;
  std::vector<api::PeerTarget> targets;
  for (const MemberInfo& member : members->members) {
    if (member.id.value() == own.header().member_id()) continue;
    silent.insert(member.id.value());
    for (const std::string& url : member.peer_urls) {
      const auto channel = DialMember(url, tls_);
      if (channel.ok()) targets.push_back({.member = member.id.value(), .url = url, .channel = *channel});
    }
  }
  PeerSurvey::Round round;
  std::vector<api::PeerTarget> older;
  for (auto& result : api::CallPeers<v1::SurveyState>(targets, kSurveyPath, own, timeout, stop)) {
    if (result.unimplemented() && is_empty) {
      older.push_back(result.target);
    } else if (result.unimplemented() || result.response.has_header()) {
      silent.erase(result.target.member);
    }
    if (result.response.lineage().committed().index() > 0) last_peer_with_data_ = result.target.url;
    if (!is_empty && IsRelatedCluster(own, *members, result.response))
      storage_.lineage().NoteSplit(raft::NodeId{result.target.member}, "their cluster IDs differ");
    // A member's successor may respond at its URL.
    if (result.response.has_header()) round.responses.push_back(std::move(result.response));
  }
  for (const auto& result : api::CallPeers<etcdserverpb::StatusResponse>(
           older, "/etcdserverpb.Maintenance/Status", etcdserverpb::StatusRequest(), timeout, stop)) {
    const std::optional<bool> has_data = HasDataByStatus(result);
    if (has_data) silent.erase(result.target.member);
    if (has_data != true) continue;
    round.other_past = true;
    last_peer_with_data_ = result.target.url;
  }
  round.complete = silent.empty();
  return round;
}

SurveyPart::SurveyPart(const NodeStorage& storage, const raft::Group& group, raft::TlsCredentialsFor tls)
    : storage_(storage),
      group_(group),
      tls_(std::move(tls)),
      survey_({.cluster = storage.identity().cluster,
               .self = storage.identity().member,
               .incarnation = storage.identity().incarnation,
               .lineage = storage.lineage(),
               .members = [&storage] { return storage.database().members(); },
               .seen_incarnation = std::bind_front(&SeenPeers::IncarnationOf, &storage.seen_peers()),
               .has_leader = [&group] { return group.has_leader(); }}),
      recorded_(ReadLineage(storage.directory())) {}

void SurveyPart::Start() {
  thread_ = std::jthread([this](const std::stop_token& stop) { Run(stop); });
  pthread_setname_np(thread_.native_handle(), "cairn-survey");
}

void SurveyPart::Run(const std::stop_token& stop) {
  const auto began = std::chrono::steady_clock::now();
  absl::Status status;
  std::uint64_t steps = 0;
  for (; !stop.stop_requested(); api::SleepUnlessStopped(stop, survey_.pause())) {
    survey_.UpdateIncarnations();
    if (++steps % kStepsPerExpiry == 0)
      storage_.lineage().ExpireSplits(storage_.database().members()->config);
    // A peer that rejects the stream does not send its lineage.
    if (survey_.wants_round() || (lacks_stream_ && steps % kStepsPerRoundUnderLeader == 0)) {
      const PeerSurvey::Round round = AskPeers(stop);
      if (stop.stop_requested()) break;
      status = survey_.OnRound(round, std::chrono::duration_cast<std::chrono::milliseconds>(
                                          std::chrono::steady_clock::now() - began));
      if (!status.ok()) break;
    }
    Record(/*with_commit_index=*/!group_.has_leader());
    LogFindings();
  }
  Record(/*with_commit_index=*/true);
  const absl::MutexLock status_lock(&mu_);
  status_ = MarkIdentityLost(std::move(status));
}

// Under a leader the commit index changes all the time, and the log records it.
void SurveyPart::Record(bool with_commit_index) {
  raft::Lineage lineage = storage_.lineage().known();
  lineage.uncommitted_terms.clear();
  if (lineage.terms == recorded_.terms && lineage.incarnations == recorded_.incarnations &&
      (lineage.committed == recorded_.committed || !with_commit_index))
    return;
  const absl::Status written = RecordLineage(storage_.directory(), lineage);
  if (written.ok()) recorded_ = std::move(lineage);
  if (!std::exchange(record_failed_, !written.ok()) && !written.ok())
    LogWarning("cannot record the lineage", {{"reason", std::string(MessageOf(written))}});
}

// Removing the other side's members is how an operator chooses this history.
std::map<raft::NodeId, std::string> SurveyPart::Splits() const {
  std::map<raft::NodeId, std::string> splits = storage_.lineage().splits();
  const std::shared_ptr<const Members> members = storage_.database().members();
  std::erase_if(splits, [&](const auto& split) { return members->WasRemoved(split.first); });
  return splits;
}

void SurveyPart::LogFindings() {
  std::set<std::string> findings;
  const std::map<raft::NodeId, std::string> splits = Splits();
  for (const auto& [peer, evidence] : splits) {
    findings.insert(fmt::format(
        "split history: this member and member {:x} hold different data ({}), as after "
        "a start on empty or older disks. They exchange nothing, and both keep their data. Stop the "
        "clients and choose one side: see \"Split history\" in the runbook",
        peer, evidence));
  }
  for (const raft::NodeId peer : survey_.lost_data()) {
    if (!splits.contains(peer))
      findings.insert(fmt::format("member {:x} lost its data; 'cairnctl doctor' gives the next step", peer));
  }
  const raft::GroupStatus group = group_.status();
  const bool lacks_entries = !group.leader && !survey_.waiting() && group.config.Contains(group.self) &&
                             !raft::AtLeastAsUpToDate({.term = group.last_term, .index = group.last},
                                                      storage_.lineage().known().committed);
  leaderless_rounds_ = lacks_entries ? leaderless_rounds_ + 1 : 0;
  if (leaderless_rounds_ >= kLeaderlessRoundsBeforeWarning && group.last == raft::Index{}) {
    findings.insert(fmt::format(
        "this member will not found a cluster, because {} has had data. It waits for that cluster's leader; "
        "to start an empty cluster, stop all members and empty all their directories",
        last_peer_with_data_.empty() ? "a peer" : last_peer_with_data_));
  } else if (leaderless_rounds_ >= kLeaderlessRoundsBeforeWarning) {
    findings.insert(
        "this member lacks committed entries, and votes only for a member that has them. If none is left, "
        "see \"Recover from lost quorum\" in the runbook");
  }
  for (const std::string& finding : findings) {
    if (!logged_.contains(finding)) LogWarning(finding);
  }
  logged_ = std::move(findings);
}

bool SurveyPart::ServePeer(raft::UnaryRequest& request) {
  if (request.method != kSurveyPath) return false;
  v1::SurveyState caller;
  if (ParsePeerRequest(request, caller))
    request.respond(grpc::Status::OK, api::ToByteBuffer(survey_.Respond(caller)));
  return true;
}

absl::Status SurveyPart::Step(const Tick& tick) {
  lacks_stream_ = !std::ranges::all_of(tick.transport.peers, &raft::PeerStats::connected);
  const absl::MutexLock lock(&mu_);
  return status_;
}

void SurveyPart::Describe(cairn::v1::MemberDetails& details) const {
  const raft::GroupStatus group = group_.status();
  details.mutable_last_entry()->set_term(group.last_term.value());
  details.mutable_last_entry()->set_index(group.last.value());
  const raft::EntryId committed = storage_.lineage().known().committed;
  details.mutable_known_commit()->set_term(committed.term.value());
  details.mutable_known_commit()->set_index(committed.index.value());
  for (const auto& [peer, evidence] : Splits()) {
    cairn::v1::MemberDetails::Split& split = *details.add_splits();
    split.set_member(peer.value());
    split.set_evidence(evidence);
  }
  const std::set<raft::NodeId> lost = survey_.lost_data();
  for (auto& link : *details.mutable_links())
    link.set_new_directory(!link.stream() && lost.contains(raft::NodeId{link.to()}));
}

void SurveyPart::AddMetrics(api::MetricFamilies& out) {
  out.Gauge("cairn_split_history", "1 if a peer holds another history than this member.",
            Splits().empty() ? 0 : 1);
}

}  // namespace

std::unique_ptr<Part> MakeSurvey(const PartContext& member) {
  return std::make_unique<SurveyPart>(member.storage, member.replica, member.tls.outbound());
}

}  // namespace cairn::kv::node
