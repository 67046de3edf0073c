#include "cmd/cairnctl/commands/diagnose/collect_reports.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <thread>
#include <vector>

#include "cairn/diagnosis.grpc.pb.h"
#include "cmd/cairnctl/cli/endpoint_set.h"
#include "kv/client/response_check.h"
#include "kv/client/server_error.h"
#include "kv/feature/diagnosis/checks/certificate_probe.h"
#include "kv/feature/diagnosis/checks/reports.h"
#include "kv/feature/diagnosis/checks/rules.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

using ClusterView = absl::StatusOr<v1::DiagnoseResponse>;

constexpr std::chrono::milliseconds kCollectionTimeout{9000};
constexpr std::chrono::milliseconds kRedialPause{1000};  // Twice the longest backoff between members' dials.
constexpr std::chrono::milliseconds kEndpointsTimeout{4500};
constexpr std::chrono::milliseconds kMissingMembersTimeout{2500};
constexpr std::chrono::milliseconds kVersionTimeout{500};
constexpr std::chrono::milliseconds kReportDialTimeout{1000};  // Unless --dial-timeout is above its default.

// The calls to one endpoint, under one deadline.
class ReportSource {
 public:
  ReportSource(kv::client::Client& client, std::size_t endpoint, std::chrono::milliseconds timeout,
               const GlobalOptions& options)
      : client_(client),
        endpoint_(endpoint),
        dial_timeout_(options.dial_timeout > GlobalOptions().dial_timeout ? options.dial_timeout
                                                                          : kReportDialTimeout),
        deadline_(std::chrono::steady_clock::now() + timeout + dial_timeout_ - kReportDialTimeout) {}

  ClusterView Fetch(const v1::DiagnoseRequest& request) {
    const auto stub = v1::Diagnosis::NewStub(client_.endpoints().channel(endpoint_));
    v1::DiagnoseResponse response;
    // Caller has no stub for this service, but still handles connecting, login and retries.
    const absl::Status status = client_.caller().Converse<v1::Members::Stub>(
        kv::client::CallKind::kRead, Remaining(), endpoint_,
        [&](v1::Members::Stub&, grpc::ClientContext& context) {
          return kv::client::RejectEmpty(stub->Diagnose(&context, request, &response), response);
        });
    if (absl::IsUnimplemented(status)) return FetchFromEtcd();
    CAIRN_RETURN_IF_ERROR(status);
    return response;
  }

 private:
  [[nodiscard]] kv::client::CallOptions Remaining() const {
    const auto left =
        std::chrono::ceil<std::chrono::milliseconds>(deadline_ - std::chrono::steady_clock::now());
    return {.timeout = std::max(left, std::chrono::milliseconds(1)), .dial_timeout = dial_timeout_};
  }

  ClusterView FetchFromEtcd() {
    CAIRN_ASSIGN_OR_RETURN(const auto status, client_.maintenance().Status(endpoint_, Remaining()));
    v1::DiagnoseResponse response;
    *response.mutable_header() = status.header();
    auto& own = *response.add_members();
    own.mutable_member()->set_id(status.header().member_id());
    *own.mutable_status() = status;
    own.mutable_version();
    // Not linearizable, so that it needs no quorum. A learner or a quarantined member rejects it.
    const auto list = client_.caller().Call(kv::client::CallKind::kRead, Remaining(), endpoint_,
                                            pb::MemberListRequest(), &pb::Cluster::Stub::MemberList);
    if (!list.ok()) return response;
    for (const pb::Member& member : list->members()) {
      auto& report = member.id() == own.member().id() ? own : *response.add_members();
      *report.mutable_member() = member;
      report.set_voter(!member.islearner());
    }
    return response;
  }

  kv::client::Client& client_;
  const std::size_t endpoint_;
  const std::chrono::milliseconds dial_timeout_;
  const std::chrono::steady_clock::time_point deadline_;
};

// The member list is taken from the view that has one and is the most recent.
std::tuple<bool, bool, std::uint64_t> Recency(const ClusterView& view) {
  if (!view.ok()) return {};
  const auto* const own = kv::diagnosis::FindReport(view->members(), view->header().member_id());
  if (own == nullptr) return {};
  return {true, !own->member().peerurls().empty(), own->status().raftappliedindex()};
}

ClusterView ExplainMissingReports(const std::vector<ClusterView>& views,
                                  const kv::diagnosis::ClientView& seen) {
  v1::DiagnoseResponse response;
  kv::diagnosis::Evaluate(response, seen);
  // A rejection is more informative than another endpoint's timeout.
  for (const ClusterView& view : views) {
    if (view.ok()) return absl::DataLossError("the response has no report of the member that sent it");
    if (!absl::IsUnavailable(view.status()) && !absl::IsDeadlineExceeded(view.status())) return view.status();
  }
  if (response.findings().empty()) return views.front().status();
  return response;
}

using PresentedCertificate = std::optional<v1::MemberDetails::Certificate>;

PresentedCertificate ProbeEndpoint(const kv::client::Endpoints& endpoints, std::size_t i,
                                   const absl::Status& error) {
  if (!endpoints.uses_tls(i)) return std::nullopt;
  return kv::diagnosis::ProbeCertificate(
      endpoints.name(i), std::string(MessageOf(error)),
      std::chrono::steady_clock::now() + kv::diagnosis::kCertificateProbeTimeout);
}

// A partitioned member cannot validate a new token, but serves Version without one.
std::optional<v1::VersionResponse> AnonymousVersion(const std::shared_ptr<grpc::Channel>& channel) {
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + kVersionTimeout);
  v1::VersionResponse response;
  if (!v1::Members::NewStub(channel)->Version(&context, {}, &response).ok()) return std::nullopt;
  return response;
}

// The peer port serves reports too, but no client requests.
bool IsPeerPort(const std::shared_ptr<grpc::Channel>& channel) {
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + kVersionTimeout);
  pb::AuthStatusResponse response;
  return kv::client::ErrorOf(pb::Auth::NewStub(channel)->AuthStatus(&context, {}, &response)) ==
         kv::client::ServerError::kPeerPort;
}

void FetchMissingReports(CommandContext& context, kv::diagnosis::Reports& reports) {
  std::vector<kv::client::Endpoint> endpoints;
  std::vector<v1::MemberReport*> missing;
  for (auto& report : reports) {
    if (report.has_status()) continue;
    if (report.error().empty() && report.member().clienturls().empty())
      report.set_error("It has no client URL.");
    for (const std::string& url : report.member().clienturls()) {
      auto endpoint = kv::client::ParseEndpoint(url, context.tls());
      if (!endpoint.ok()) continue;
      endpoints.push_back(*std::move(endpoint));
      missing.push_back(&report);
    }
  }
  if (endpoints.empty()) return;
  kv::client::Client client(std::move(endpoints), context.channel_options());
  v1::DiagnoseRequest request;
  request.set_local(true);
  std::vector<ClusterView> views(missing.size());
  std::vector<std::optional<v1::VersionResponse>> versions(missing.size());
  std::vector<PresentedCertificate> certificates(missing.size());
  ForEachEndpoint(client, [&](std::size_t i) {
    views[i] = ReportSource(client, i, kMissingMembersTimeout, context.options()).Fetch(request);
    if (views[i].ok()) return;
    versions[i] = AnonymousVersion(client.endpoints().channel(i));
    certificates[i] = ProbeEndpoint(client.endpoints(), i, views[i].status());
  });
  for (std::size_t i = 0; i < views.size(); ++i) {
    v1::MemberReport& report = *missing[i];
    if (views[i].ok()) kv::diagnosis::FillGaps(views[i]->members(), reports);
    if (report.has_status()) continue;
    if (versions[i] && versions[i]->header().member_id() == report.member().id())
      *report.mutable_version() = *versions[i];
    if (certificates[i] && !kv::diagnosis::HasExpiredCertificate(report))
      *report.mutable_presented_certificate() = *certificates[i];
    report.set_error(fmt::format(
        "{}{}{}: {}", report.error(), report.error().empty() ? "" : "; ", client.endpoints().name(i),
        views[i].ok() ? "another member responds there" : MessageOf(views[i].status())));
  }
}

bool LacksStream(const v1::MemberDetails::Link& link) { return link.error().empty() && !link.stream(); }

// A restarted member serves as soon as it reaches the leader, while another peer may still be in its backoff.
// That is no fault, so a stream counts as missing only if it still is after a pause.
void RecheckStreams(CommandContext& context, std::size_t endpoint,
                    std::chrono::steady_clock::time_point deadline, kv::diagnosis::Reports& reports) {
  const auto left =
      std::chrono::floor<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
  const auto lacks_one = [](const auto& report) {
    return std::ranges::any_of(report.details().links(), LacksStream);
  };
  if (left <= kRedialPause || std::ranges::none_of(reports, lacks_one)) return;
  std::this_thread::sleep_for(kRedialPause);
  const ClusterView later =
      ReportSource(context.client(), endpoint, left - kRedialPause, context.options()).Fetch({});
  if (!later.ok()) return;
  for (auto& report : reports) {
    const auto* const again = kv::diagnosis::FindReport(later->members(), report.member().id());
    if (again == nullptr || !lacks_one(report)) continue;
    for (auto& link : *report.mutable_details()->mutable_links()) {
      if (std::ranges::any_of(again->details().links(),
                              [&](const auto& each) { return each.to() == link.to() && each.stream(); }))
        link.set_stream(true);
    }
  }
}

absl::Status DifferentClusters(kv::client::Client& client, const std::vector<ClusterView>& views) {
  std::string lines;
  for (std::size_t i = 0; i < views.size(); ++i) {
    if (!views[i].ok()) continue;
    lines += fmt::format("\n  {}: cluster {:x}", client.endpoints().name(i), views[i]->header().cluster_id());
  }
  return absl::FailedPreconditionError(fmt::format(
      "the endpoints belong to different clusters:{}\n  try: give the endpoints of one cluster. If only some "
      "members were restored from a backup, restore the others too, or replace the restored ones",
      lines));
}

}  // namespace

absl::StatusOr<v1::DiagnoseResponse> CollectReports(CommandContext& context,
                                                    const kv::diagnosis::ConnectionFlags& flags,
                                                    AwaitStreams await) {
  const auto deadline = std::chrono::steady_clock::now() + kCollectionTimeout;
  kv::client::Client& client = context.client();
  std::vector<ClusterView> views(client.endpoints().size());
  std::vector<PresentedCertificate> certificates(views.size());
  ForEachEndpoint(client, [&](std::size_t i) {
    views[i] = ReportSource(client, i, kEndpointsTimeout, context.options()).Fetch({});
    if (!views[i].ok()) certificates[i] = ProbeEndpoint(client.endpoints(), i, views[i].status());
    if (views[i].ok() && IsPeerPort(client.endpoints().channel(i))) {
      views[i] = absl::FailedPreconditionError(
          fmt::format("{} is a peer port; give the member's client URL", client.endpoints().name(i)));
    }
  });
  kv::diagnosis::ClientView seen{.flags = flags};
  for (std::size_t i = 0; i < views.size(); ++i) {
    if (views[i].ok()) continue;
    seen.failed_endpoints.push_back({.name = client.endpoints().name(i),
                                     .error = std::string(MessageOf(views[i].status())),
                                     .certificate = certificates[i]});
  }
  const ClusterView& newest = *std::ranges::max_element(views, {}, Recency);
  if (!std::get<0>(Recency(newest))) return ExplainMissingReports(views, seen);

  v1::DiagnoseResponse cluster = *newest;
  for (const ClusterView& view : views) {
    if (!view.ok()) continue;
    if (view->header().cluster_id() != cluster.header().cluster_id()) return DifferentClusters(client, views);
    kv::diagnosis::FillGaps(view->members(), *cluster.mutable_members());
  }
  FetchMissingReports(context, *cluster.mutable_members());
  if (await == AwaitStreams::kYes)
    RecheckStreams(context, static_cast<std::size_t>(&newest - views.data()), deadline,
                   *cluster.mutable_members());
  kv::diagnosis::Evaluate(cluster, seen);
  return cluster;
}

}  // namespace cairn::ctl
