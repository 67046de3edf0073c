#include "kv/api/peer/peer_services.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "cairn/member_changes.pb.h"
#include "cairn/traced_entries.pb.h"
#include "kv/api/backend/backend.h"
#include "kv/api/protocol/errors.h"
#include "kv/api/protocol/peer_messages.h"
#include "kv/api/services/cluster_service.h"
#include "kv/api/services/maintenance_service.h"
#include "kv/membership/member_changes.h"
#include "kv/model/ctl_command.h"
#include "kv/model/errors.h"
#include "kv/model/monotonic_time.h"
#include "kv/telemetry/trace/span_pipeline.h"
#include "kv/telemetry/trace/tracer.h"
#include "raft/base/join_text.h"

namespace cairn::kv {
namespace {

template <typename Message>
void Respond(raft::UnaryRequest& request, const absl::Status& status, const Message& message) {
  request.respond(api::ToGrpcStatus(api::ToEtcdError(status)),
                  status.ok() ? api::ToByteBuffer(message) : grpc::ByteBuffer());
}

class PeerServicesImpl final : public PeerServices {
 public:
  PeerServicesImpl(ApiOptions options, ApiDependencies dependencies)
      : backend_(std::move(options), std::move(dependencies)) {}

  void Serve(raft::UnaryRequest request) override {
    if (request.method == "/cairn.kv.v1.MemberChanges/Make") return ChangeMembership(std::move(request));
    const bool listed =
        api::RuleFor(api::Surface::kPeerRpc, request.method).level != api::AccessLevel::kUnlisted;
    if (!listed) return RejectUnknown(request);
    if (RejectIfDenied(request, {})) return;
    if (request.method == "/etcdserverpb.Maintenance/Status") {
      return Respond(request, absl::OkStatus(), api::DescribeStatus(backend_));
    }
    if (request.method == "/etcdserverpb.Cluster/MemberList") return ListMembers(request);
    if (request.method == "/cairn.v1.Members/Version")
      return Respond(request, absl::OkStatus(), api::DescribeVersion(backend_));
    if (request.method == "/cairn.kv.v1.MemberChanges/Join") return Join(std::move(request));
    if (request.method == trace::kTraceEntriesPath && backend_.deps.tracer != nullptr) {
      return Respond(request, backend_.deps.tracer->OnTraceEntries(api::ContentOf(request.message)),
                     v1::TraceEntriesResponse());
    }
    RejectUnknown(request);
  }

 private:
  static void RejectUnknown(raft::UnaryRequest& request) {
    request.respond({grpc::StatusCode::UNIMPLEMENTED, "not served on the peer port"}, {});
  }

  bool RejectIfDenied(raft::UnaryRequest& request, const api::CallerIdentity& caller) {
    const api::AccessRule& rule = api::RuleFor(api::Surface::kPeerRpc, request.method);
    const absl::Status status = backend_.access.Check(caller, rule.level);
    backend_.access.Record(rule, caller, {.address = "peer port", .result = status});
    if (!status.ok()) request.respond(api::ToGrpcStatus(status), {});
    return !status.ok();
  }

  void ListMembers(raft::UnaryRequest& request) const {
    if (backend_.IsLearner()) {
      return request.respond(api::ToGrpcStatus(errors::NotSupportedForLearner()), {});
    }
    Respond(request, absl::OkStatus(), api::ListMembers(backend_));
  }

  void ChangeMembership(raft::UnaryRequest request) {
    v1::MemberChange change;
    if (!Parse(request, change)) return;
    if (RejectIfDenied(request,
                       {.principal = {.user = change.user(), .login_revision = change.login_revision()}}))
      return;
    const auto call = std::make_shared<raft::UnaryRequest>(std::move(request));
    const bool accepted = backend_.members_worker.Run([this, call, change = std::move(change)] {
      const absl::Duration timeout =
          std::min(absl::FromChrono(call->deadline - std::chrono::system_clock::now()),
                   absl::FromChrono(backend_.options.membership_timeout));
      const absl::StatusOr<v1::MemberChanged> changed =
          backend_.deps.cluster.changes->Execute(change, MonotonicNow() + timeout);
      Respond(*call, changed.status(), changed.ok() ? *changed : v1::MemberChanged());
    });
    if (!accepted) call->respond(api::ToGrpcStatus(errors::TooManyRequests()), {});
  }

  void Join(raft::UnaryRequest request) {
    v1::JoinRequest joining;
    if (!Parse(request, joining)) return;
    // A lagging member could hand out a member ID that is already in use or removed.
    backend_.deps.group.ReadBarrier(
        [this, call = std::move(request), joining = std::move(joining)](absl::Status status) mutable {
          v1::JoinReply reply;
          if (status.ok()) status = FindJoiningMember(joining, reply);
          Respond(call, status, reply);
        });
  }

  // On failure, responds with an error and returns false.
  static bool Parse(raft::UnaryRequest& request, google::protobuf::MessageLite& message) {
    const std::string received = api::ContentOf(request.message);
    const std::string_view bytes = received;
    if (message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return true;
    request.respond({grpc::StatusCode::INTERNAL, "the request cannot be parsed"}, {});
    return false;
  }

  // Finds the member that was added with the request's peer URLs.
  absl::Status FindJoiningMember(const v1::JoinRequest& request, v1::JoinReply& reply) const {
    const std::multiset<std::string> urls(request.peer_urls().begin(), request.peer_urls().end());
    const std::shared_ptr<const Members> members = backend_.deps.members();
    const auto member = std::ranges::find_if(members->members, [&](const MemberInfo& info) {
      return std::multiset<std::string>(info.peer_urls.begin(), info.peer_urls.end()) == urls;
    });
    if (member == members->members.end()) {
      return absl::NotFoundError(fmt::format(
          "no member has the peer URLs {}: add it first ('cairnctl member add')", JoinText(urls, ",")));
    }
    if (member->incarnation) {
      return absl::FailedPreconditionError(fmt::format(
          "member {:x} with the peer URLs {} has had data, and what it promised is lost with them: put a new "
          "member in its place (`{}`)",
          member->id, JoinText(urls, ","),
          CtlCommand(*members, fmt::format("member replace {:x} NEW-URL", member->id))));
    }
    const ClusterVersion supported = std::max(request.supported_cluster_version(), kFirstClusterVersion);
    if (const ClusterVersion needed = backend_.deps.cluster.version(); supported < needed) {
      return absl::FailedPreconditionError(
          fmt::format("the cluster has version {}, and the joining binary supports only {}: upgrade it",
                      needed, supported));
    }
    reply.set_cluster(backend_.deps.identity.cluster_id);
    reply.set_member(member->id.value());
    reply.set_genesis(backend_.deps.cluster.genesis());
    return absl::OkStatus();
  }

  api::Backend backend_;
};

}  // namespace

std::unique_ptr<PeerServices> PeerServices::Create(ApiOptions options, ApiDependencies dependencies) {
  return std::make_unique<PeerServicesImpl>(std::move(options), std::move(dependencies));
}

}  // namespace cairn::kv
