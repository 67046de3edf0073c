#include "kv/feature/diagnosis/diagnostics.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "kv/api/backend/header.h"
#include "kv/api/rpc/peer_call.h"
#include "kv/api/rpc/unary_call.h"
#include "kv/api/services/cluster_service.h"
#include "kv/api/services/maintenance_service.h"
#include "kv/api/services/results.h"
#include "kv/feature/diagnosis/checks/certificate_probe.h"
#include "kv/feature/diagnosis/checks/reports.h"
#include "kv/feature/diagnosis/checks/rules.h"
#include "kv/feature/diagnosis/member_details.h"
#include "kv/feature/quota/service.h"
#include "kv/membership/peer_caller.h"
#include "kv/model/errors.h"
#include "kv/model/text.h"
#include "kv/node/node_options.h"
#include "kv/telemetry/usage/load_meter.h"
#include "raft/base/status.h"

namespace cairn::kv::diagnosis {
namespace {

constexpr char kDiagnosePath[] = "/cairn.v1.Diagnosis/Diagnose";
constexpr std::chrono::milliseconds kPeerProbeTimeout{1000};
constexpr std::chrono::milliseconds kPeerReportTimeout{2000};  // The peer probes too, and counts watchers.
constexpr std::chrono::milliseconds kSizeScanTimeout{2000};    // From the start of the diagnosis.

// REQUIRES: `reports` has the member.
cairn::v1::MemberReport& ReportFor(Reports& reports, std::uint64_t member) {
  return *std::find_if(reports.begin(), reports.end(),
                       [&](const auto& each) { return each.member().id() == member; });
}

struct PeerTarget {
  std::uint64_t member;
  std::string url;
};

// A response from another member than the target's is an error.
template <class Response>
std::vector<std::pair<PeerTarget, absl::StatusOr<Response>>> CallMembers(
    PeerCaller& caller, const std::vector<PeerTarget>& targets, const PeerCaller::Request& request) {
  std::set<std::string> urls;
  for (const PeerTarget& target : targets) urls.insert(target.url);
  const auto by_url = caller.CallAll<Response>(urls, request);
  std::vector<std::pair<PeerTarget, absl::StatusOr<Response>>> results;
  for (const PeerTarget& target : targets) {
    absl::StatusOr<Response>& result = results.emplace_back(target, by_url.at(target.url)).second;
    if (result.ok() && result->header().member_id() != target.member)
      result = absl::FailedPreconditionError("another member responds there");
  }
  return results;
}

std::string PeerCallError(const PeerTarget& target, const absl::Status& status) {
  std::string cause(absl::IsDeadlineExceeded(status) ? "no response" : MessageOf(status));
  // gRPC puts the cause last, after the addresses that it tried.
  if (const std::size_t last = cause.rfind(": ");
      cause.starts_with("failed to connect") && last != std::string::npos)
    cause.erase(0, last + 2);
  return EscapeInvalidUtf8(fmt::format("{}: {}", target.url, cause));
}

Reports EmptyReports(const api::Backend& backend) {
  Reports reports;
  const auto members = backend.deps.members();
  const etcdserverpb::MemberListResponse list = api::ListMembers(backend);
  for (const etcdserverpb::Member& member : list.members()) {
    auto& report = *reports.Add();
    *report.mutable_member() = member;
    report.set_voter(members->config.IsVoter(raft::NodeId{member.id()}));
  }
  // A member that joins is not in its own list until it has caught up.
  const std::uint64_t self = backend.deps.identity.member_id;
  if (FindReport(reports, self) == nullptr) reports.Add()->mutable_member()->set_id(self);
  std::sort(reports.pointer_begin(), reports.pointer_end(),
            [](const auto* a, const auto* b) { return DisplayName(*a) < DisplayName(*b); });
  return reports;
}

// Sets the version or the error of each peer, adds its link to `own`, and returns those that respond. The
// connections are new: the Raft stream says nothing about the direction in which it was not opened.
std::vector<PeerTarget> ProbePeers(const api::Backend& backend, PeerCaller& caller, Reports& reports,
                                   cairn::v1::MemberDetails& own) {
  std::vector<PeerTarget> targets;
  for (const auto& report : reports) {
    if (report.member().id() == backend.deps.identity.member_id) continue;
    own.add_links()->set_to(report.member().id());
    for (const std::string& url : report.member().peerurls())
      targets.push_back({.member = report.member().id(), .url = url});
  }
  std::vector<PeerTarget> reached;
  const auto results = CallMembers<cairn::v1::VersionResponse>(caller, targets,
                                                               {.path = "/cairn.v1.Members/Version",
                                                                .message = cairn::v1::VersionRequest(),
                                                                .timeout = kPeerProbeTimeout});
  const auto probe_deadline = std::chrono::steady_clock::now() + kCertificateProbeTimeout;
  for (const auto& [target, result] : results) {
    auto& report = ReportFor(reports, target.member);
    if (report.has_version()) continue;
    if (result.ok() || absl::IsUnimplemented(result.status())) {
      *report.mutable_version() = result.value_or(cairn::v1::VersionResponse());
      report.clear_error();
      reached.push_back(target);
    } else {
      report.set_error(PeerCallError(target, result.status()));
      if (const auto certificate =
              ProbeCertificate(target.url, std::string(MessageOf(result.status())), probe_deadline))
        *report.mutable_presented_certificate() = *certificate;
    }
    auto& link = *std::ranges::find(*own.mutable_links(), target.member, &cairn::v1::MemberDetails::Link::to);
    link.set_error(report.error());
    link.set_timed_out(absl::IsDeadlineExceeded(result.status()));
  }
  return reached;
}

void FetchPeerReports(PeerCaller& caller, const std::vector<PeerTarget>& peers, const Principal& client,
                      Reports& reports) {
  cairn::v1::DiagnoseRequest request;
  request.set_user(client.user);
  request.set_login_revision(client.login_revision);
  for (const auto& [target, result] : CallMembers<cairn::v1::DiagnoseResponse>(
           caller, peers, {.path = kDiagnosePath, .message = request, .timeout = kPeerReportTimeout})) {
    if (result.ok()) {
      FillGaps(result->members(), reports);
    } else {
      ReportFor(reports, target.member).set_error(PeerCallError(target, result.status()));
    }
  }
}

bool IsAnyNearQuota(const Reports& reports) {
  return std::ranges::any_of(
      reports, [](const auto& each) { return IsNearBackendQuota(each.status().dbsize(), each); });
}

void AddShortages(const api::ClientLimits& limits, cairn::v1::LoadReport& load) {
  for (const auto& [name, report] : limits.Reports()) {
    if (!report.is_short) continue;
    cairn::v1::LimitShortage& shortage = *load.add_shortages();
    shortage.set_limit(std::string(name));
    shortage.set_rejections(report.state.rejections);
    shortage.set_user(report.state.user);
    shortage.set_address(report.state.address);
    shortage.set_held(report.state.held);
  }
}

// Removes users, addresses and keys, also from the reports of peers, whose auth state may be stale.
void WithholdOrigins(Reports& reports) {
  for (auto& report : reports) {
    if (!report.details().has_load()) continue;
    usage::WithholdNames(*report.mutable_details()->mutable_load());
    report.mutable_details()->clear_sizes();
    report.mutable_details()->clear_clients_open_peer_port();
    report.mutable_details()->clear_audit();
    for (auto& quota : *report.mutable_details()->mutable_quotas()) quota.clear_near_miss();
  }
}

}  // namespace

Diagnostics::Diagnostics(const node::PartContext& member, api::Backend& backend)
    : member_(member),
      backend_(backend),
      listeners_(DescribeListeners(
          backend.options.listen,
          node::PeerListenerOf(member.settings.listen_peer_urls, member.tls.peer()).listen)) {}

void Diagnostics::Step(std::chrono::steady_clock::time_point now) {
  const absl::MutexLock lock(&mu_);
  if (now < next_sample_) return;
  next_sample_ = now + std::chrono::seconds(1);
  history_.Add(TakeSample(backend_));
}

// Cached, since the status page asks every second. Deleting keys changes their number, and so the estimate.
std::int64_t Diagnostics::LiveBytes() {
  if (backend_.deps.corruption_state != nullptr && backend_.deps.corruption_state->is_corrupt()) return 0;
  const auto now = std::chrono::steady_clock::now();
  const std::uint64_t keys = backend_.deps.reader.sizes().keys;
  {
    const absl::MutexLock lock(&mu_);
    const bool similar = 10 * std::max(keys, live_.keys) <= 11 * std::min(keys, live_.keys);
    if (now < live_.expires && similar) return live_.bytes;
  }
  const std::int64_t bytes = EstimateLiveBytes(backend_.deps.reader);
  const absl::MutexLock lock(&mu_);
  live_ = {.bytes = bytes, .keys = keys, .expires = now + std::chrono::seconds(10)};
  return bytes;
}

bool Diagnostics::IsOnCall(const Principal& client) const {
  return backend_.access.Check({.principal = client}, api::AccessLevel::kOnCall).ok();
}

absl::StatusOr<cairn::v1::DiagnoseResponse> Diagnostics::Collect(const Principal& client, bool ask_peers) {
  const auto scan_deadline = std::chrono::steady_clock::now() + kSizeScanTimeout;
  if (backend_.draining.load()) return errors::Stopped();
  cairn::v1::DiagnoseResponse response;
  Reports& reports = *response.mutable_members();
  reports = EmptyReports(backend_);
  PeerCaller caller(peer_credentials_);
  auto& own = ReportFor(reports, backend_.deps.identity.member_id);
  auto& details = *own.mutable_details();
  details = listeners_;
  const std::vector<PeerTarget> peers = ProbePeers(backend_, caller, reports, details);
  DescribeState(backend_, details);
  member_.describe(details);
  *own.mutable_version() = api::DescribeVersion(backend_);
  *own.mutable_status() = api::DescribeStatus(backend_);
  const bool disk_is_low = details.disk_free_bytes() < details.disk_sufficient_bytes();
  if (disk_is_low || IsNearBackendQuota(own.status().dbsize(), own)) details.set_live_bytes(LiveBytes());
  {
    const absl::MutexLock lock(&mu_);
    history_.Describe(TakeSample(backend_), details);
  }
  *details.mutable_load() = backend_.load.Report(std::chrono::steady_clock::now());
  AddShortages(backend_.limits, *details.mutable_load());
  *details.mutable_quotas() = quota::DescribeQuotas(backend_);
  if (IsOnCall(client) && details.corruption().empty())
    quota::FindNearMisses(backend_, *details.mutable_quotas());
  if (ask_peers) {
    FetchPeerReports(caller, peers, client, reports);
    if (IsOnCall(client) && IsAnyNearQuota(reports)) *details.mutable_sizes() = sizes_.Get(scan_deadline);
  }
  if (!IsOnCall(client)) WithholdOrigins(reports);
  for (auto& report : reports) {
    if (report.has_details())
      quota::WithholdOthersQuotas(backend_, client, *report.mutable_details()->mutable_quotas());
  }
  if (ask_peers) Evaluate(response);
  return response;
}

api::Task Diagnostics::Serve(api::UnaryCall& call) {
  CAIRN_ASSIGN_OR_RETURN(const auto* request, call.Parse<cairn::v1::DiagnoseRequest>());
  auto job = [this, client = call.caller().principal,
              ask_peers = !request->local()](api::Backend& backend) -> absl::StatusOr<KvResult> {
    CAIRN_ASSIGN_OR_RETURN(const auto response, Collect(client, ask_peers));
    return api::ResultOf(response, backend.deps.reader.current_revision());
  };
  return api::RespondFromWorker(call, client_worker_, std::move(job));
}

absl::StatusOr<cairn::v1::DiagnoseResponse> Diagnostics::CollectForPeer(const raft::UnaryRequest& call) {
  if (call.deadline < std::chrono::system_clock::now()) return errors::TooManyRequests();
  CAIRN_ASSIGN_OR_RETURN(auto response,
                         Collect(api::UserIn<cairn::v1::DiagnoseRequest>(call), /*ask_peers=*/false));
  api::FillHeader(backend_, backend_.deps.reader.current_revision(), response);
  return response;
}

void Diagnostics::ServePeer(raft::UnaryRequest request) {
  const absl::MutexLock lock(&mu_);
  if (peer_worker_ == nullptr) return api::RejectPeer(request, errors::Stopped());
  api::RespondFromWorker(std::move(request), *peer_worker_,
                         std::bind_front(&Diagnostics::CollectForPeer, this));
}

void Diagnostics::Stop() {
  std::unique_ptr<api::BlockingPool> worker;  // Joined after the lock is released: its jobs take it.
  const absl::MutexLock lock(&mu_);
  worker = std::move(peer_worker_);
}

void DiagnosisPart::Register(api::Backend& backend) {
  const auto diagnostics = std::make_shared<Diagnostics>(member_, backend);
  diagnostics_ = diagnostics.get();
  backend.methods.Add({.path = kDiagnosePath,
                       .access = api::AccessLevel::kUser,
                       .needs = api::Needs::kNone,
                       .json = {"cairn/diagnose"},
                       .urgent = true,
                       .allowed_on_learner = true,
                       .allowed_in_quarantine = true,
                       .slow = true,
                       .monitors = true,
                       .unary = std::bind_front(&Diagnostics::Serve, diagnostics),
                       .user_of_peer = api::UserIn<cairn::v1::DiagnoseRequest>,
                       .peer = [diagnostics](const api::Backend& /*backend*/, raft::UnaryRequest request) {
                         diagnostics->ServePeer(std::move(request));
                       }});
  AddPrefixSizesMethod(backend.methods);
}

absl::Status DiagnosisPart::Step(const Tick& tick) {
  diagnostics_->Step(tick.now);
  return absl::OkStatus();
}

void DiagnosisPart::Stop(Stage stage, bool /*graceful*/) {
  if (stage == Stage::kReplicaStopped && diagnostics_ != nullptr) diagnostics_->Stop();
}

}  // namespace cairn::kv::diagnosis
