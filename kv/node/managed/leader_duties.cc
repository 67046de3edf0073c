#include "kv/node/managed/leader_duties.h"

#include <fmt/format.h>
#include <openssl/rand.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <thread>
#include <utility>
#include <vector>

#include "kv/api/protocol/peer_messages.h"
#include "kv/model/command.h"
#include "kv/model/errors.h"
#include "kv/node/managed/probe_calls.h"
#include "kv/store/schema/schema.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/status.h"
#include "raft/base/utf8.h"

namespace cairn::kv::node {
namespace {

constexpr absl::Duration kChangeTimeout = absl::Seconds(7);
constexpr std::chrono::seconds kConfirmTimeout{3};
constexpr int kMaxClaimedUrls = 16;

void LogChange(const raft::MembershipChange& change) {
  using enum raft::MembershipStep::Kind;
  for (const raft::MembershipStep& step : change.steps) {
    LogInfo(step.kind == kRemove     ? "removed a member"
            : step.kind == kAddVoter ? "promoted a learner"
                                     : "admitted a learner",
            {{"member", fmt::format("{:x}", step.id)}});
  }
}

}  // namespace

void LeaderDuties::Observe(const ClusterView& view, raft::Index confirmed) {
  const std::shared_ptr<const Alarms> alarms = member_.database().alarms();
  std::vector<raft::NodeId> unfit = alarms->quarantined;
  for (const MemberInfo& each : view.members.members) {
    // With this alarm it is unknown whose data is right, and a copy of the leader's must not decide that.
    if (member_.is_degraded(each.id) || alarms->Has(AlarmType::kCorrupt)) unfit.push_back(each.id);
  }
  for (const raft::FollowerStatus& follower : view.raft.followers) {
    if (follower.match < confirmed) unfit.push_back(follower.id);
  }
  controller_.Observe(view, std::move(unfit), std::chrono::steady_clock::now());
}

void LeaderDuties::NoteRunning(raft::NodeId id) {
  const absl::MutexLock lock(&mu_);
  controller_.NoteRunning(id);
}

bool LeaderDuties::ShouldRejoin(const ClusterView& view, raft::NodeId id) const {
  const absl::MutexLock lock(&mu_);
  return controller_.ShouldRejoin(view, id);
}

std::string LeaderDuties::obstacle() const {
  const absl::MutexLock lock(&mu_);
  return obstacle_;
}

MembershipController::Action LeaderDuties::PlanNext(const ClusterView& view, raft::Index confirmed) {
  if (stop_.stop_requested() || !member_.Runs(api::BackgroundJob::kSelfManagement)) return {};
  const absl::MutexLock lock(&mu_);
  Observe(view, confirmed);
  MembershipController::Action action = controller_.PlanNext(view);
  if (confirmed == raft::Index{}) obstacle_ = action.obstacle;
  if (view.raft.is_leader() && member_.database().alarms()->Has(AlarmType::kCorrupt))
    obstacle_ = "the voters do not change while the CORRUPT alarm is raised";
  return action;
}

bool LeaderDuties::HasAction(raft::Index confirmed) {
  const MembershipController::Action action =
      PlanNext({.members = *member_.database().members(), .raft = member_.replica.status()}, confirmed);
  return action.transfer_to || !action.change.steps.empty();
}

void LeaderDuties::Step() {
  if (HasAction()) changer_.Run([this] { ExecuteNext(); });
}

// After an error, the next Step() plans again.
void LeaderDuties::ExecuteNext() {
  if (!HasAction() || std::chrono::steady_clock::now() < next_transfer_) return;
  // A member counts as active for a while after it has died. A new entry shows who is still there.
  const raft::Index confirmed = Next(member_.replica.status().last);
  member_.replica.Propose(EncodeCommand(CommandKind::kLeaseExpire, ""), [](const auto& /*retried*/) {});
  for (const auto deadline = std::chrono::steady_clock::now() + kConfirmTimeout; !HasAction(confirmed);) {
    if (stop_.stop_requested() || std::chrono::steady_clock::now() > deadline) return;
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  MembershipController::Action action;
  const auto plan = [&](const ClusterView& view, raft::NodeId /*unused*/) {
    action = PlanNext(view, confirmed);
    return action.change;
  };
  if (!changes_.ExecutePlan(plan, absl::Now() + kChangeTimeout).ok()) return;
  LogChange(action.change);
  if (!action.transfer_to) return;
  // A transfer that fails holds writes for an election timeout.
  next_transfer_ = std::chrono::steady_clock::now() + 8 * member_.settings.election_timeout;
  LogInfo("transferring leadership, because this member is surplus");
  member_.replica.TransferLeadership(action.transfer_to, [](const absl::Status& /*retried*/) {});
}

void LeaderDuties::ServeEnroll(raft::UnaryRequest request) {
  v1::EnrollRequest claims;
  if (!ParsePeerRequest(request, claims)) return;
  const auto call = std::make_shared<raft::UnaryRequest>(std::move(request));
  const bool accepted = enroller_.Run([this, call, claims] {
    const absl::StatusOr<v1::EnrollResponse> response = Enroll(claims);
    if (absl::IsPermissionDenied(response.status()))
      denied_.Log(fmt::format("{}: {}", claims.name(), MessageOf(response.status())));
    call->respond(api::ToGrpcStatus(response.status()),
                  api::ToByteBuffer(response.value_or(v1::EnrollResponse())));
  });
  if (!accepted) call->respond(api::ToGrpcStatus(errors::TooManyRequests()), {});
}

absl::Status LeaderDuties::CheckClaims(const v1::EnrollRequest& request) const {
  const auto is_text = [](const std::string& text) { return !text.empty() && IsUtf8(text); };
  if (!is_text(request.name()) || request.incarnation() == 0 || request.peer_urls().empty() ||
      request.peer_urls_size() > kMaxClaimedUrls || !std::ranges::all_of(request.peer_urls(), is_text) ||
      !std::ranges::all_of(request.client_urls(), is_text))
    return absl::InvalidArgumentError(
        fmt::format("it needs an incarnation, and a name and 1 to {} peer URLs in UTF-8", kMaxClaimedUrls));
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
absl::Status LeaderDuties::CheckAddresses(const v1::EnrollRequest& request) const {
  std::array<unsigned char, 16> random{};
  if (RAND_bytes(random.data(), random.size()) != 1) return absl::InternalError("cannot make a challenge");
  ProbeChannels new_channels;
  v1::MemberProbe probe;
  probe.set_challenge(random.data(), random.size());
  for (const auto& [url, peer] : ProbeAll({request.peer_urls().begin(), request.peer_urls().end()}, probe,
                                          tls_, new_channels, stop_.get_token())) {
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

absl::StatusOr<v1::EnrollResponse> LeaderDuties::Enroll(const v1::EnrollRequest& request) {
  if (!member_.replica.status().is_leader() || !member_.Runs(api::BackgroundJob::kSelfManagement))
    return absl::UnavailableError("the leader is changing");
  CAIRN_RETURN_IF_ERROR(CheckClaims(request));
  CAIRN_RETURN_IF_ERROR(CheckAddresses(request));
  Applicant applicant{.member = {.name = request.name(),
                                 .client_urls = {request.client_urls().begin(), request.client_urls().end()},
                                 .peer_urls = {request.peer_urls().begin(), request.peer_urls().end()},
                                 .incarnation = raft::Incarnation{request.incarnation()}}};
  for (const std::uint64_t id : request.former_members()) applicant.former_members.emplace_back(id);
  MembershipController::Enrollment enrollment;
  const auto plan = [&](const ClusterView& view,
                        raft::NodeId unused) -> absl::StatusOr<raft::MembershipChange> {
    CAIRN_RETURN_IF_ERROR(
        CheckClaims(request));  // Before the read barrier, the auth state may have been stale.
    applicant.member.id = unused;
    const absl::MutexLock lock(&mu_);
    Observe(view);
    CAIRN_ASSIGN_OR_RETURN(enrollment, controller_.PlanEnrollment(view, applicant));
    return enrollment.change;
  };
  CAIRN_RETURN_IF_ERROR(changes_.ExecutePlan(plan, absl::Now() + kChangeTimeout));
  LogChange(enrollment.change);
  v1::EnrollResponse response;
  response.set_cluster(member_.storage.identity().cluster.value());
  response.set_member(enrollment.id.value());
  response.set_genesis(schema::EncodeMembers(member_.database().genesis()));
  return response;
}

}  // namespace cairn::kv::node
