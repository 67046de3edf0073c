#include "kv/node/managed/await_admission.h"

#include <absl/strings/str_split.h>
#include <absl/synchronization/mutex.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <thread>
#include <utility>

#include "cairn/enrollment.grpc.pb.h"
#include "kv/api/admin/metric_families.h"
#include "kv/api/peer/offline_server.h"
#include "kv/datadir/checksummed_file.h"
#include "kv/datadir/former_member.h"
#include "kv/datadir/repair_files.h"
#include "kv/membership/managed/join_credentials.h"
#include "kv/membership/membership_monitor.h"
#include "kv/model/cluster_version.h"
#include "kv/model/text.h"
#include "kv/node/managed/probe_calls.h"
#include "kv/node/node_options.h"
#include "kv/node/peer_listener.h"
#include "kv/recovery/repair/offline_probes.h"
#include "kv/store/schema/schema.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"
#include "raft/log/entropy.h"
#include "raft/transport/wire_convert.h"

namespace cairn::kv::node {
namespace {

// The URLs of unlisted members with data. Without it, a restart while they are down could found a cluster.
constexpr char kContactsFile[] = "contacts";
constexpr std::size_t kMaxContacts = 64;
constexpr std::size_t kMaxContactBytes = 1024;
constexpr std::chrono::seconds kUsualWait{5};  // Until then it retries often, and does not warn.
constexpr std::chrono::seconds kWaitLogInterval{60};

// A second founding has the same cluster ID as the first.
bool AreOfTwoClusters(const v1::MemberProbe& a, const v1::MemberProbe& b) {
  return a.cluster() != b.cluster() ||
         raft::FindContradiction(raft::FromWire(a.lineage()), raft::FromWire(b.lineage()));
}

// A process that has no member yet. It serves probes on all its ports, and asks the others.
class WaitingMember final : private v1::Enrollment::Service {
 public:
  WaitingMember(const Settings& settings, const FormerMember& former, bool was_removed);

  absl::StatusOr<std::optional<Admission>> Run(const Resources& resources);

 private:
  grpc::Status Probe(grpc::ServerContext* context, const v1::MemberProbe* caller,
                     v1::MemberProbe* response) override;
  api::HttpResponse RespondToHttp(const api::HttpRequest& request);
  absl::StatusOr<bool> AdoptContacts();  // Returns whether any was new.
  absl::StatusOr<std::optional<Admission>> Attempt(std::chrono::milliseconds listened);
  absl::StatusOr<std::optional<Admission>> EnrollAt(const std::string& url);
  void Report(const std::string& reason, std::chrono::milliseconds waited);

  const Settings& settings_;
  const JoinCredentials credentials_{settings_};
  NodeTls tls_;
  v1::MemberProbe own_ = ProbeOf(settings_);  // This and the next are constant while the ports are open.
  v1::EnrollRequest request_;
  std::set<std::string> urls_ = OtherFounderUrls(settings_);
  ProbeChannels channels_;
  std::map<std::string, std::chrono::milliseconds> logged_;  // When each reason may be logged again.

  absl::Mutex mu_;
  std::set<std::string> contacts_ ABSL_GUARDED_BY(mu_);
  std::string reason_ ABSL_GUARDED_BY(mu_) = "asking the other members";
};

WaitingMember::WaitingMember(const Settings& settings, const FormerMember& former, bool was_removed)
    : settings_(settings) {
  const absl::StatusOr<std::string> contacts = ReadFields(settings.data_directory, kContactsFile);
  if (contacts.ok()) {
    for (const auto url : absl::StrSplit(*contacts, '\n', absl::SkipEmpty()))
      urls_.emplace(url.data(), url.size());
  }
  const Members recorded = ReadRecordedMembers(settings.data_directory).value_or(Members());
  for (const MemberInfo& member : recorded.members)
    urls_.insert(member.peer_urls.begin(), member.peer_urls.end());
  for (const std::string& url : settings.advertise_peer_urls) urls_.erase(url);

  own_.set_state(former.has_past() ? v1::MemberProbe::FORMER : v1::MemberProbe::EMPTY);
  own_.set_incarnation(RandomNonZero());
  if (!settings.joins && !former.has_past() && (contacts.ok() || absl::IsNotFound(contacts.status()))) {
    const Bootstrap founding = MakeBootstrap(settings);
    own_.set_cluster(founding.cluster.value());
    own_.set_member(founding.self.value());
  }
  request_.set_token(own_.token());
  request_.set_name(settings.name);
  *request_.mutable_peer_urls() = own_.peer_urls();
  for (const std::string& url : settings.advertise_client_urls) request_.add_client_urls(url);
  request_.set_incarnation(own_.incarnation());
  request_.set_supported_cluster_version(kSupportedClusterVersion);
  if (was_removed || !former.has_past()) return;
  for (const Identity& owner : former.owners()) {
    request_.add_former_members(owner.member.value());
    request_.set_former_cluster(owner.cluster.value());
  }
}

grpc::Status WaitingMember::Probe(grpc::ServerContext* /*context*/, const v1::MemberProbe* caller,
                                  v1::MemberProbe* response) {
  *response = own_;
  if (!caller->challenge().empty())
    response->set_proof(credentials_.Prove(request_, caller->challenge()).value_or(""));
  if (caller->token() != own_.token() || !HasPast(*caller)) return grpc::Status::OK;
  const absl::MutexLock lock(&mu_);
  for (const std::string& url : caller->peer_urls()) {
    if (contacts_.size() < kMaxContacts && url.size() <= kMaxContactBytes && EscapeUnprintable(url) == url)
      contacts_.insert(url);
  }
  return grpc::Status::OK;
}

api::HttpResponse WaitingMember::RespondToHttp(const api::HttpRequest& request) {
  if (request.path != "/metrics") {
    const absl::MutexLock lock(&mu_);
    return recovery::OfflineProbes::Health("waiting to join the cluster: " + reason_);
  }
  api::MetricFamilies metrics;
  metrics.Gauge("cairn_membership_waiting", kWaitingMetricHelp, 1);
  return {
      .content_type = "text/plain; version=0.0.4; charset=utf-8", .body = metrics.Serialize(), .headers = {}};
}

absl::StatusOr<bool> WaitingMember::AdoptContacts() {
  const std::size_t before = urls_.size();
  {
    const absl::MutexLock lock(&mu_);
    urls_.insert(contacts_.begin(), contacts_.end());
  }
  if (urls_.size() == before) return false;
  CAIRN_RETURN_IF_ERROR(
      WriteFields(settings_.data_directory, kContactsFile, fmt::to_string(fmt::join(urls_, "\n"))));
  return true;
}

absl::StatusOr<std::optional<Admission>> WaitingMember::Attempt(std::chrono::milliseconds listened) {
  const ProbeRound round = ProbeAll(urls_, own_, tls_.outbound(), channels_);
  CAIRN_ASSIGN_OR_RETURN(const bool has_new_contacts, AdoptContacts());
  std::set<std::string> leaders;
  std::vector<v1::MemberProbe> led;
  for (const auto& [url, peer] : round) {
    if (!peer.ok() || peer->token() != own_.token() || peer->leader_urls().empty()) continue;
    leaders.insert(peer->leader_urls().begin(), peer->leader_urls().end());
    led.push_back(*peer);
  }
  if (std::ranges::adjacent_find(led, AreOfTwoClusters) != led.end())
    return absl::FailedPreconditionError(
        "the other members form two clusters; stop one: see \"Split history\" in the runbook");
  absl::StatusOr<std::optional<Admission>> admitted =
      absl::UnavailableError("a member with data has made contact");
  for (const std::string& url : leaders) {
    admitted = EnrollAt(url);
    if (!absl::IsUnavailable(admitted.status())) break;
  }
  if (!leaders.empty() || has_new_contacts) return admitted;
  CAIRN_RETURN_IF_ERROR(CheckMayFound(own_, round, listened));
  return std::nullopt;
}

absl::StatusOr<std::optional<Admission>> WaitingMember::EnrollAt(const std::string& url) {
  v1::EnrollRequest request = request_;
  CAIRN_ASSIGN_OR_RETURN(*request.mutable_proof(), credentials_.Prove(request, ""));
  const absl::StatusOr<v1::EnrollResponse> response = CallEnroll(url, request, tls_.outbound());
  if (absl::IsUnimplemented(response.status()))
    return absl::UnavailableError(url + " leads without --self-managed");
  if (!response.ok())
    return Annotate(response.status(), fmt::format("the leader at {} does not admit this member", url));
  absl::StatusOr<Members> genesis = schema::DecodeMembers(response->genesis());
  if (!genesis.ok() || genesis->members.empty() || response->member() == 0)
    return absl::UnavailableError(fmt::format("the response of {} is malformed", url));
  return Admission{.bootstrap = {.cluster = raft::ClusterId{response->cluster()},
                                 .self = raft::NodeId{response->member()},
                                 .members = *std::move(genesis)},
                   .incarnation = raft::Incarnation{request.incarnation()}};
}

void WaitingMember::Report(const std::string& reason, std::chrono::milliseconds waited) {
  std::erase_if(logged_, [&](const auto& each) { return each.second <= waited; });
  const bool is_usual = waited < kUsualWait;
  if (logged_.emplace(reason, is_usual ? kUsualWait : waited + kWaitLogInterval).second)
    (is_usual ? LogInfo : LogWarning)("waiting to join the cluster", {{"reason", reason}});
  const absl::MutexLock lock(&mu_);
  reason_ = reason;
}

absl::StatusOr<std::optional<Admission>> WaitingMember::Run(const Resources& resources) {
  CAIRN_RETURN_IF_ERROR(credentials_.CheckUsable(/*auth_enabled=*/false));
  CAIRN_ASSIGN_OR_RETURN(tls_, NodeTls::Open(settings_));
  api::OfflinePeerServer server;
  server.RejectOtherCallsWith({grpc::StatusCode::UNAVAILABLE, "it waits to join the cluster"});
  const auto listen = [this](api::OfflinePeerServer::AddConnection add) {
    return ListenForPeers(settings_.listen_peer_urls, tls_.peer(), std::move(add));
  };
  CAIRN_RETURN_IF_ERROR(Annotate(server.Start(*this, listen), "peer port"));
  const recovery::OfflineProbes probes(ListeningApiOptionsOf(settings_, resources, tls_),
                                       std::bind_front(&WaitingMember::RespondToHttp, this));
  const auto began = std::chrono::steady_clock::now();
  while (true) {
    const auto now = std::chrono::steady_clock::now();
    const auto waited = std::chrono::duration_cast<std::chrono::milliseconds>(now - began);
    static_cast<void>(tls_.Step(now));
    absl::StatusOr<std::optional<Admission>> result = Attempt(waited);
    if (result.ok() || absl::IsPermissionDenied(result.status())) return result;
    Report(std::string(MessageOf(result.status())), waited);
    std::this_thread::sleep_for(std::chrono::milliseconds(waited < kUsualWait ? 200 : 1000));
  }
}

}  // namespace

bool CanRejoinAfter(const absl::Status& status, const Settings& settings) {
  return settings.self_managed && (IsRemovalError(status) || IsIdentityLost(status) ||
                                   (absl::IsDataLoss(status) && settings.self_repair));
}

absl::StatusOr<std::optional<Admission>> AwaitAdmission(const Settings& settings, const Resources& resources,
                                                        const absl::Status& cause) {
  CAIRN_ASSIGN_OR_RETURN(const FormerMember former,
                         FormerMember::Open(settings.data_directory, settings.log_directory));
  if (cause.ok() && former.can_start()) return std::nullopt;
  if (!former.has_past())
    CAIRN_RETURN_IF_ERROR(DataDirectory::CheckNotForeign(settings.data_directory, settings.log_directory,
                                                         settings.etcd_directory));
  WaitingMember waiting(settings, former, IsRemovalError(cause));
  if (former.has_past()) {
    const std::string why(IsRemovalError(cause) ? "it was removed"
                          : cause.ok()          ? "its identity or its log is missing or damaged"
                                                : MessageOf(cause));
    LogWarning("this member joins again under a new ID; its files stay until a leader admits it",
               {{"cause", why}});
  }
  CAIRN_ASSIGN_OR_RETURN(std::optional<Admission> admission, waiting.Run(resources));
  if (!admission) {
    CAIRN_ASSERT(!former.has_past(), "{} would found a cluster", settings.data_directory);
    LogInfo("founding a new cluster");
    return admission;
  }
  CAIRN_RETURN_IF_ERROR(Annotate(former.SetAside(), "cannot set the former member's files aside"));
  LogInfo("joined the cluster as a learner", {{"member", fmt::format("{:x}", admission->bootstrap.self)}});
  if (former.has_past()) {
    LogWarning(
        "the former member's files are kept; delete them when they are no longer needed",
        {{"directory", fmt::format("{}/{}", settings.data_directory, LockedDirectory::kFormerMember)}});
  }
  return admission;
}

}  // namespace cairn::kv::node
