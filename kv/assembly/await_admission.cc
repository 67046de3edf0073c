#include "kv/assembly/await_admission.h"

#include <absl/strings/str_split.h>
#include <absl/synchronization/mutex.h>
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <thread>
#include <utility>

#include "cairn/enrollment.pb.h"
#include "kv/api/admin/metric_families.h"
#include "kv/assembly/preflight/preflight.h"
#include "kv/config/make_settings.h"
#include "kv/datadir/checksummed_file.h"
#include "kv/datadir/former_member.h"
#include "kv/datadir/member_folder.h"
#include "kv/datadir/repair_files.h"
#include "kv/feature/etcd/takeover/part.h"
#include "kv/feature/recovery/backup/restored_directory.h"
#include "kv/membership/join_credentials.h"
#include "kv/membership/lineage_file.h"
#include "kv/membership/membership_monitor.h"
#include "kv/model/cluster_version.h"
#include "kv/node/supervision/report_exchange.h"
#include "kv/store/schema/schema.h"
#include "kv/supervisor/joiner.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/assert.h"
#include "raft/base/checksum.h"
#include "raft/base/files.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"
#include "raft/log/entropy.h"

namespace cairn::kv::assembly {
namespace {

using supervisor::Joiner;
using supervisor::Timing;

// The URLs of unlisted members with data. Without it, a restart while they are down could found a cluster.
constexpr char kContactsFile[] = "contacts";

std::string FormerFolderOf(const std::string& directory) {
  return directory + "/" + LockedDirectory::kFormerMember;
}

// Checks what a start opens besides the data directory and the ports. A member that would fail at its start
// must not enroll, since each attempt costs the cluster a member ID.
absl::Status CheckSettingsBeforeJoining(const Settings& settings) {
  CAIRN_RETURN_IF_ERROR(CheckNamedFiles(settings));
  if (node::NodeTls trial; settings.follow)
    CAIRN_RETURN_IF_ERROR(etcd::takeover::OpenEtcdTls(settings, trial));
  // The caller has locked a directory that holds a log.
  if (settings.log_directory == settings.data_directory + "/log" ||
      files::Size(settings.log_directory + "/identity").ok())
    return absl::OkStatus();
  return LockedDirectory::Open(settings.log_directory, "--wal-dir").status();
}

void OfferToFound(const Settings& settings, const Bootstrap& founding, Joiner::Options& options) {
  if (settings.found_before && WallTimeNow() >= *settings.found_before) {
    options.missed_deadline = FormatWallTime(*settings.found_before);
    return;
  }
  options.own.set_cluster(founding.cluster.value());
  options.own.set_member(founding.self.value());
  const std::string& first = settings.initial_cluster.front().name;
  if (settings.restore && first != settings.name) options.restorer = first;
  if (options.restorer.empty()) options.may_found = CheckMayFoundCluster(settings);
  if (!settings.restore) return;
  // Founders compare this ID, so none starts empty while another expects a restore.
  const RestoreSettings& restore = *settings.restore;
  options.own.set_cluster(
      Checksum(fmt::format("{}\n{}\n{}", restore.source, restore.history, restore.to.value_or("")),
               founding.cluster.value()));
}

Joiner::Options JoinerOptionsOf(const Settings& settings, const FormerMember& former) {
  Joiner::Options options;
  options.own.set_token(settings.cluster_token);
  options.own.set_name(settings.name);
  for (const std::string& url : settings.advertise_peer_urls) options.own.add_peer_urls(url);
  for (const ClusterEntry& entry : settings.initial_cluster)
    options.listed.insert(entry.urls.begin(), entry.urls.end());
  const absl::StatusOr<std::string> contacts = ReadFields(settings.data_directory, kContactsFile);
  if (contacts.ok()) options.contacts = absl::StrSplit(*contacts, '\n', absl::SkipEmpty());
  const Members recorded = ReadRecordedMembers(settings.data_directory).value_or(Members());
  for (const MemberInfo& member : recorded.members)
    options.listed.insert(member.peer_urls.begin(), member.peer_urls.end());
  for (const std::string& url : settings.advertise_peer_urls) options.listed.erase(url);

  const Bootstrap founding = MakeBootstrap(settings);
  options.own_clusters = {founding.cluster};
  for (const DirectoryOwner& owner : former.owners()) options.own_clusters.insert(owner.cluster);
  if (!former.owners().empty())
    options.former_lineage = ReadLineage(settings.data_directory, former.owners().front());
  for (const std::string& directory : {settings.data_directory, settings.log_directory}) {
    const Placement placement = PlacementOf(directory);
    options.directories.push_back({.path = placement.path, .mount_point = placement.mount_point});
  }

  options.own.set_state(former.has_past() ? v1::MemberProbe::FORMER : v1::MemberProbe::EMPTY);
  options.own.set_incarnation(RandomNonZero());
  if (!settings.joins && !former.has_past() && (contacts.ok() || absl::IsNotFound(contacts.status())))
    OfferToFound(settings, founding, options);
  return options;
}

// How a wait has ended.
struct WaitResult {
  std::optional<AdmittedMember> admission = {};  // If empty, the member starts without an admission.
  Joiner::Plan plan = {};
};

// A process that has no member yet. It serves probes on all its ports, and drives a Joiner.
class WaitingMember {
 public:
  WaitingMember(const Settings& settings, node::Ports& ports, const FormerMember& former,
                const RejoinCause& cause);

  absl::StatusOr<WaitResult> Run();

 private:
  absl::StatusOr<v1::MemberProbe> Probe(const v1::MemberProbe& caller);

  [[nodiscard]] Joiner CopyJoiner();
  [[nodiscard]] Joiner::Space MeasureSpace() const;
  absl::StatusOr<WaitResult> Attempt(std::chrono::milliseconds waited);
  absl::StatusOr<AdmittedMember> EnrollAt(const std::string& url, raft::ClusterId cluster);
  void Report(const std::string& reason, std::chrono::milliseconds waited);

  const Settings& settings_;
  node::Ports& ports_;
  const FormerMember& former_;
  const bool may_retry_;  // The former member's files may still be usable.
  const JoinCredentials credentials_{settings_};

  v1::EnrollRequest request_;  // Constant while the ports are open.
  std::optional<PeerCaller> caller_;
  std::set<std::string> recorded_contacts_;
  std::vector<std::string> logged_strangers_;
  std::chrono::milliseconds leader_seen_{0};
  std::map<std::string, std::chrono::milliseconds> logged_;  // When each reason may be logged again.

  absl::Mutex mu_;
  Joiner joiner_ ABSL_GUARDED_BY(mu_);
};

WaitingMember::WaitingMember(const Settings& settings, node::Ports& ports, const FormerMember& former,
                             const RejoinCause& cause)
    : settings_(settings),
      ports_(ports),
      former_(former),
      may_retry_(cause.was_running && IsRemovalError(cause.status) && former.can_start()),
      joiner_(JoinerOptionsOf(settings, former)) {
  const v1::MemberProbe& own = joiner_.own();
  recorded_contacts_ = joiner_.contacts();
  request_.set_token(own.token());
  request_.set_name(settings.name);
  *request_.mutable_peer_urls() = own.peer_urls();
  for (const std::string& url : settings.advertise_client_urls) request_.add_client_urls(url);
  request_.set_incarnation(own.incarnation());
  request_.set_supported_cluster_version(kSupportedClusterVersion);
  request_.set_grow_to(settings.grow_to);
  if (!former.has_past()) return;
  for (const DirectoryOwner& owner : former.owners()) {
    if (IsRemovalError(cause.status)) {
      // A learner that the leader has dropped was not replaced, and may try again.
      const auto recorded = ReadRecordedMembers(settings.data_directory);
      if (!recorded || recorded->config.IsVoter(owner.member))
        request_.set_removed_member(owner.member.value());
    } else {
      request_.add_former_members(owner.member.value());
      request_.set_former_cluster(owner.cluster.value());
    }
  }
}

absl::StatusOr<v1::MemberProbe> WaitingMember::Probe(const v1::MemberProbe& caller) {
  const std::string proof =
      caller.challenge().empty() ? "" : credentials_.Prove(request_, caller.challenge()).value_or("");
  const absl::MutexLock lock(&mu_);
  joiner_.OnCall(caller);
  v1::MemberProbe response = joiner_.own();
  response.set_proof(proof);
  return response;
}

Joiner WaitingMember::CopyJoiner() {
  const absl::MutexLock lock(&mu_);
  return joiner_;
}

Joiner::Space WaitingMember::MeasureSpace() const {
  const std::string& data = settings_.data_directory;
  const absl::StatusOr<std::uint64_t> free = files::FreeBytes(data);
  if (!free.ok()) return {};
  // The start may use the reserve.
  return {.free = *free + files::Size(data + "/reserve").value_or(0),
          .former = BytesBelow(data + "/store") + BytesBelow(data + "/log")};
}

absl::StatusOr<WaitResult> WaitingMember::Attempt(std::chrono::milliseconds waited) {
  const Joiner before = CopyJoiner();
  v1::MemberProbe probe = before.own();
  probe.set_secret_fingerprint(credentials_.Fingerprint().value_or(0));
  const supervisor::ProbeRound round = caller_->CallAll<v1::MemberProbe>(
      before.urls(), {.path = node::kProbePath,
                      .message = probe,
                      .timeout = Timing{.election = settings_.election_timeout}.presence()});
  CAIRN_RETURN_IF_ERROR(former_.CheckUnchanged());
  const Joiner joiner = CopyJoiner();
  if (joiner.contacts() != recorded_contacts_) {
    CAIRN_RETURN_IF_ERROR(
        WriteFields(settings_.data_directory, kContactsFile, JoinText(joiner.contacts(), "\n")));
    recorded_contacts_ = joiner.contacts();
  }
  const std::vector<std::string> strangers = joiner.Strangers(round);
  for (const std::string& stranger : strangers) {
    if (std::ranges::count(logged_strangers_, stranger) == 0) LogWarning(stranger);
  }
  logged_strangers_ = strangers;
  if (std::ranges::any_of(
          round, [](const auto& each) { return each.second.ok() && !each.second->leader_urls().empty(); }))
    leader_seen_ = waited;
  // The peer that reported the removal may have been restored since, as this member was.
  if (may_retry_ && waited - leader_seen_ >= Timing::kSilenceAtOtherUrl) return WaitResult();

  WaitResult outcome;
  CAIRN_ASSIGN_OR_RETURN(outcome.plan, joiner.Decide(round, waited, MeasureSpace()));
  if (outcome.plan.leader_urls.empty()) return outcome;
  absl::StatusOr<AdmittedMember> admitted;
  for (const std::string& url : outcome.plan.leader_urls) {
    admitted = EnrollAt(url, outcome.plan.cluster);
    if (!absl::IsUnavailable(admitted.status())) break;
  }
  CAIRN_ASSIGN_OR_RETURN(outcome.admission, std::move(admitted));
  return outcome;
}

absl::StatusOr<AdmittedMember> WaitingMember::EnrollAt(const std::string& url, raft::ClusterId cluster) {
  v1::EnrollRequest request = request_;
  request.set_cluster(cluster.value());
  CAIRN_ASSIGN_OR_RETURN(*request.mutable_proof(), credentials_.Prove(request, ""));
  const auto response = caller_->Call<v1::EnrollResponse>(
      url, {.path = node::kEnrollPath, .message = request, .timeout = Timing::kCall + Timing::kChange});
  if (absl::IsUnimplemented(response.status()))
    return absl::UnavailableError(url + " leads without --self-managed");
  if (!response.ok())
    return Annotate(response.status(), fmt::format("the leader at {} does not admit this member", url));
  absl::StatusOr<Members> genesis = schema::DecodeMembers(response->genesis());
  if (!genesis.ok() || genesis->members.empty() || response->member() == 0)
    return absl::UnavailableError(fmt::format("the response of {} is malformed", url));
  return AdmittedMember{.bootstrap = {.cluster = raft::ClusterId{response->cluster()},
                                      .self = raft::NodeId{response->member()},
                                      .members = *std::move(genesis)},
                        .incarnation = raft::Incarnation{request.incarnation()}};
}

void WaitingMember::Report(const std::string& reason, std::chrono::milliseconds waited) {
  std::erase_if(logged_, [&](const auto& each) { return each.second <= waited; });
  const bool is_usual = waited < Timing::kGrace;
  if (logged_.emplace(reason, is_usual ? Timing::kGrace : waited + Timing::kRepeatWarning).second)
    (is_usual ? LogInfo : LogWarning)("waiting to join the cluster", {{"reason", reason}});
  ports_.SetDetail(reason);
}

absl::StatusOr<WaitResult> WaitingMember::Run() {
  CAIRN_RETURN_IF_ERROR(credentials_.CheckUsable(/*auth_enabled=*/false));
  CAIRN_RETURN_IF_ERROR(ports_.OpenTls());
  caller_.emplace(ports_.tls().outbound());
  CAIRN_RETURN_IF_ERROR(CheckSettingsBeforeJoining(settings_));
  ports_.SetDetail("asking the other members");
  ports_.SetMetrics(
      [](api::MetricFamilies& out) { out.Gauge("cairn_membership_waiting", node::kWaitingMetricHelp, 1); });
  CAIRN_RETURN_IF_ERROR(ports_.Open());
  CAIRN_ASSIGN_OR_RETURN(
      const auto service,
      ports_.ServePeers<v1::MemberProbe>(node::kProbePath, std::bind_front(&WaitingMember::Probe, this),
                                         absl::UnavailableError(node::kWaitsToJoin)));

  const auto began = std::chrono::steady_clock::now();
  while (true) {
    const auto now = std::chrono::steady_clock::now();
    const auto waited = std::chrono::duration_cast<std::chrono::milliseconds>(now - began);
    ports_.ReloadTls();
    absl::StatusOr<WaitResult> result = Attempt(waited);
    if (result.ok() || absl::IsPermissionDenied(result.status()) || IsStorageReplaced(result.status()))
      return result;
    Report(std::string(MessageOf(result.status())), waited);
    std::this_thread::sleep_for(Timing::RetryPause(waited));
  }
}

// Holds the lock on the directories.
absl::StatusOr<Outcome> AwaitOutcome(const Settings& settings, node::Ports& ports, const RejoinCause& cause) {
  CAIRN_ASSIGN_OR_RETURN(const FormerMember former,
                         FormerMember::Open(settings.data_directory, settings.log_directory));
  if (cause.status.ok() && former.can_start()) return Outcome();
  if (!former.has_past())
    CAIRN_RETURN_IF_ERROR(DataDirectory::CheckNotForeign(settings.data_directory, settings.log_directory,
                                                         settings.etcd_directory));
  WaitingMember waiting(settings, ports, former, cause);
  if (former.has_past()) {
    const std::string why(IsRemovalError(cause.status) ? "it was removed"
                          : cause.status.ok()          ? "its identity or its log is missing or damaged"
                                                       : MessageOf(cause.status));
    LogWarning("this member joins again under a new ID; its files stay until a leader admits it",
               {{"cause", why}});
  }
  CAIRN_ASSIGN_OR_RETURN(const WaitResult outcome, waiting.Run());
  if (!outcome.admission && former.can_start()) {
    LogInfo("no leader confirms the removal, so this member starts on its files again");
    return Outcome();
  }
  if (!outcome.admission) {
    CAIRN_ASSERT(!former.has_past(), "{} would found a cluster", settings.data_directory);
    LogInfo("founding a new cluster", {{"evidence", outcome.plan.evidence}});
    return Outcome{.founds = true};
  }
  CAIRN_RETURN_IF_ERROR(Annotate(former.SetAside(), "cannot set the former member's files aside"));
  LogInfo("joined the cluster as a learner",
          {{"member", fmt::format("{:x}", outcome.admission->bootstrap.self)},
           {"evidence", outcome.plan.evidence}});
  const std::string folder = FormerFolderOf(settings.data_directory);
  if (outcome.plan.deletes_former_data) {
    DeleteMemberData(folder);
    DeleteMemberData(FormerFolderOf(settings.log_directory));
    LogWarning(
        "deleted the former member's store and log",
        {{"directory", folder},
         {"evidence",
          "the disk has no room for two stores, and the cluster has committed all that this one knew"}});
  } else if (former.has_past()) {
    LogWarning("the former member's files are kept; delete them when they are no longer needed",
               {{"directory", folder}});
  }
  return Outcome{.admission = outcome.admission};
}

}  // namespace

absl::StatusOr<Outcome> AwaitAdmission(const Settings& settings, node::Ports& ports,
                                       const RejoinCause& cause) {
  // The peers are asked again before another attempt.
  if (settings.restore) CAIRN_RETURN_IF_ERROR(recovery::DiscardUnfinishedRestore(settings));
  CAIRN_ASSIGN_OR_RETURN(Outcome outcome, AwaitOutcome(settings, ports, cause));
  if (settings.restore && !outcome.founds) LogInfo("--restore-from is ignored, because the cluster exists");
  return outcome;
}

}  // namespace cairn::kv::assembly
