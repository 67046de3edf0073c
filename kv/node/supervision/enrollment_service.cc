#include "kv/node/supervision/enrollment_service.h"

#include <fmt/format.h>
#include <openssl/rand.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <utility>

#include "kv/api/rpc/peer_call.h"
#include "kv/model/monotonic_time.h"
#include "kv/node/supervision/report_exchange.h"
#include "kv/store/schema/schema.h"
#include "raft/base/status.h"
#include "raft/utf8/utf8.h"

namespace cairn::kv::node {
namespace {

constexpr int kMaxClaimedUrls = 16;

}  // namespace

void EnrollmentService::Serve(raft::UnaryRequest request) {
  v1::EnrollRequest claims;
  if (!api::ParsePeerRequest(request, claims)) return;
  api::RespondFromWorker(std::move(request), enroller_, [this, claims](const raft::UnaryRequest& /*call*/) {
    absl::StatusOr<v1::EnrollResponse> response = Enroll(claims);
    if (absl::IsPermissionDenied(response.status()))
      denied_.Log(fmt::format("{}: {}", claims.name(), MessageOf(response.status())));
    return response;
  });
}

absl::Status EnrollmentService::CheckClaims(const v1::EnrollRequest& request) const {
  const auto is_text = [](const std::string& text) { return !text.empty() && IsUtf8(text); };
  if (!is_text(request.name()) || request.incarnation() == 0 || request.peer_urls().empty() ||
      request.peer_urls_size() > kMaxClaimedUrls || !std::ranges::all_of(request.peer_urls(), is_text) ||
      !std::ranges::all_of(request.client_urls(), is_text))
    return absl::InvalidArgumentError(
        fmt::format("it needs an incarnation, and a name and 1 to {} peer URLs in UTF-8", kMaxClaimedUrls));
  // Before the secret, whose mismatch would end the applicant.
  if (request.cluster() != 0 && request.cluster() != member_.storage.identity().cluster.value())
    return absl::UnavailableError("another cluster has that address");
  CAIRN_RETURN_IF_ERROR(credentials_.CheckUsable(member_.database().auth()->enabled));
  CAIRN_RETURN_IF_ERROR(credentials_.Verify(request, "", request.proof()));
  if (request.token() != member_.settings.cluster_token)
    return absl::FailedPreconditionError("it has another --initial-cluster-token");
  if (request.supported_cluster_version() < member_.database().cluster_version())
    return absl::FailedPreconditionError("its release does not support the cluster's version: upgrade it");
  if (request.former_cluster() != 0 &&
      request.former_cluster() != member_.storage.identity().cluster.value()) {
    return absl::FailedPreconditionError(fmt::format(
        "its files are of cluster {:x}, which is another one; empty its directories if they are not needed",
        request.former_cluster()));
  }
  return absl::OkStatus();
}

// Dialling a URL verifies the certificate for it, and shows that no predecessor listens there.
absl::Status EnrollmentService::CheckAddresses(const v1::EnrollRequest& request) const {
  std::array<unsigned char, 16> random{};
  if (RAND_bytes(random.data(), random.size()) != 1) return absl::InternalError("cannot make a challenge");
  PeerCaller caller(tls_, stop_.get_token());
  v1::MemberProbe probe;
  probe.set_challenge(random.data(), random.size());
  for (const auto& [url, peer] : caller.CallAll<v1::MemberProbe>(
           {request.peer_urls().begin(), request.peer_urls().end()},
           {.path = kProbePath, .message = probe, .timeout = supervisor::Timing::kCall})) {
    if (!peer.ok()) {
      return absl::UnavailableError(
          fmt::format("it cannot be reached at {}{}: {}", url,
                      raft::IsTlsTarget(url) ? ", or its certificate is not valid for that" : "",
                      MessageOf(peer.status())));
    }
    const bool waits = peer->state() == v1::MemberProbe::EMPTY || peer->state() == v1::MemberProbe::FORMER;
    if (!waits || peer->incarnation() != request.incarnation())
      return absl::UnavailableError("another process is running at " + url);
    CAIRN_RETURN_IF_ERROR(credentials_.Verify(request, probe.challenge(), peer->proof()));
  }
  return absl::OkStatus();
}

absl::StatusOr<v1::EnrollResponse> EnrollmentService::Enroll(const v1::EnrollRequest& request) {
  if (!member_.replica.status().is_leader() || !member_.Runs(api::Needs::kAuthority))
    return absl::UnavailableError("the leader is changing");
  CAIRN_RETURN_IF_ERROR(CheckClaims(request));
  CAIRN_RETURN_IF_ERROR(CheckAddresses(request));
  supervisor::Applicant applicant{
      .member = {.name = request.name(),
                 .client_urls = {request.client_urls().begin(), request.client_urls().end()},
                 .peer_urls = {request.peer_urls().begin(), request.peer_urls().end()},
                 .incarnation = raft::Incarnation{request.incarnation()}},
      .removed_member = raft::NodeId{request.removed_member()},
      .grow_to = request.grow_to()};
  for (const std::uint64_t id : request.former_members()) applicant.former_members.emplace_back(id);
  Enrollment enrollment;
  const auto plan = [&](const ClusterView& view,
                        raft::NodeId unused) -> absl::StatusOr<raft::MembershipChange> {
    CAIRN_RETURN_IF_ERROR(
        CheckClaims(request));  // Before the read barrier, the auth state may have been stale.
    applicant.member.id = unused;
    CAIRN_ASSIGN_OR_RETURN(enrollment, hooks_.plan(view, applicant));
    return enrollment.change;
  };
  CAIRN_RETURN_IF_ERROR(
      changes_.ExecutePlan(plan, MonotonicNow() + absl::FromChrono(supervisor::Timing::kChange)));
  hooks_.on_made(enrollment);
  v1::EnrollResponse response;
  response.set_cluster(member_.storage.identity().cluster.value());
  response.set_member(enrollment.id.value());
  response.set_genesis(schema::EncodeMembers(member_.database().genesis()));
  return response;
}

}  // namespace cairn::kv::node
