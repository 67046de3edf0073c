#include "kv/api/services/cluster_service.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>

#include "cairn/command.pb.h"
#include "cairn/members.pb.h"
#include "kv/api/backend/header.h"
#include "kv/api/protocol/errors.h"
#include "kv/api/rpc/peer_call.h"
#include "kv/api/services/results.h"
#include "kv/api/services/services.h"
#include "kv/membership/member_changes.h"
#include "kv/model/errors.h"
#include "kv/model/monotonic_time.h"
#include "raft/base/status.h"
#include "raft/transport/peer_url.h"

namespace cairn::kv::api {
namespace {

using etcdserverpb::MemberAddRequest;
using etcdserverpb::MemberUpdateRequest;

constexpr Revision kNoRevision{0};  // Cluster responses carry no revision.

void Describe(const MemberInfo& info, etcdserverpb::Member& member) {
  member.set_id(info.id.value());
  member.set_name(info.name);
  for (const std::string& url : info.peer_urls) member.add_peerurls(url);
  for (const std::string& url : info.client_urls) member.add_clienturls(url);
  member.set_islearner(info.IsListedAsLearner());
}

template <class Response>
Response BuildMemberList(const Members& members) {
  Response response;
  for (const MemberInfo& info : members.members) Describe(info, *response.add_members());
  return response;
}

template <class Response>
void EraseMember(std::uint64_t id, Response& response) {
  auto& members = *response.mutable_members();
  members.erase(std::remove_if(members.begin(), members.end(),
                               [id](const etcdserverpb::Member& member) { return member.id() == id; }),
                members.end());
}

template <class Response>
absl::Status RespondWithMembers(UnaryCall& call) {
  auto response = BuildMemberList<Response>(*call.backend().deps.members());
  FillHeader(call.backend(), kNoRevision, response);
  return call.Respond(response);
}

bool AreValid(const google::protobuf::RepeatedPtrField<std::string>& peer_urls) {
  return !peer_urls.empty() &&
         std::ranges::all_of(peer_urls, [](const std::string& url) { return raft::ParsePeerUrl(url).ok(); });
}

// Any member accepts a change. The leader makes it, and the response waits until it is applied here.
template <class Response>
Task Change(UnaryCall& call, BlockingPool& worker, v1::MemberChange change) {
  if (call.backend().deps.cluster.changes == nullptr) {
    return NotImplemented("changes of membership", "this server has no part in them");
  }
  change.set_user(call.caller().principal.user);
  change.set_login_revision(call.caller().principal.login_revision);
  auto job = [change = std::move(change)](Backend& backend) -> absl::StatusOr<KvResult> {
    const MonotonicTime deadline = MonotonicNow() + absl::FromChrono(backend.options.membership_timeout);
    CAIRN_ASSIGN_OR_RETURN(const v1::MemberChanged changed,
                           backend.deps.cluster.changes->Request(change, deadline));
    const std::shared_ptr<const Members> members = backend.deps.members();
    auto response = BuildMemberList<Response>(*members);
    // A member that removes itself never applies the change, and would still list itself.
    if (change.has_remove()) EraseMember(change.remove().id(), response);
    if (change.has_replace()) EraseMember(change.replace().old_member(), response);
    if constexpr (std::is_same_v<Response, etcdserverpb::MemberAddResponse>) {
      const MemberInfo* const added = members->Find(raft::NodeId{changed.added()});
      if (added != nullptr) {
        Describe(*added, *response.mutable_member());
        // As requested: etcdctl words its output by this field, and scripts match that output.
        response.mutable_member()->set_islearner(added->learner);
      }
    }
    return ResultOf(response, kNoRevision);
  };
  return RespondFromWorker(call, worker, std::move(job));
}

cairn::v1::ResizeResponse DescribeSize(Members members) {
  cairn::v1::ResizeResponse response;
  response.set_size(members.declared_size);
  std::ranges::stable_sort(members.members, NamePrecedes, &MemberInfo::name);
  std::size_t places = 0;
  for (const MemberInfo& member : members.members) {
    const bool votes = members.config.IsVoter(member.id);
    if (votes || member.joining || member.enrolled)
      Describe(member, votes ? *response.add_voters() : *response.add_joining());
    // The promotion of a newcomer may have been planned for the previous size.
    if (votes || (member.enrolled && member.replaces == raft::NodeId{})) ++places;
  }
  response.set_has_surplus(places > members.declared_size);
  return response;
}

Task ServeMemberList(UnaryCall& call) {
  CAIRN_CO_ASSIGN_OR_RETURN(const auto* request, call.Parse<etcdserverpb::MemberListRequest>());
  if (request->linearizable()) CAIRN_CO_RETURN_IF_ERROR(co_await call.ReadBarrier());
  co_return RespondWithMembers<etcdserverpb::MemberListResponse>(call);
}

Task ServeMemberAdd(UnaryCall& call, BlockingPool& worker) {
  CAIRN_ASSIGN_OR_RETURN(const auto* request, call.Parse<MemberAddRequest>());
  if (!AreValid(request->peerurls())) return errors::MemberUrlsInvalid();
  v1::MemberChange change;
  *change.mutable_add() = *request;
  return Change<etcdserverpb::MemberAddResponse>(call, worker, std::move(change));
}

Task ServeMemberRemove(UnaryCall& call, BlockingPool& worker) {
  CAIRN_ASSIGN_OR_RETURN(const auto* request, call.Parse<etcdserverpb::MemberRemoveRequest>());
  v1::MemberChange change;
  *change.mutable_remove() = *request;
  return Change<etcdserverpb::MemberRemoveResponse>(call, worker, std::move(change));
}

Task ServeMemberPromote(UnaryCall& call, BlockingPool& worker) {
  CAIRN_ASSIGN_OR_RETURN(const auto* request, call.Parse<etcdserverpb::MemberPromoteRequest>());
  v1::MemberChange change;
  *change.mutable_promote() = *request;
  return Change<etcdserverpb::MemberPromoteResponse>(call, worker, std::move(change));
}

Task ServeMemberReplace(UnaryCall& call, BlockingPool& worker) {
  CAIRN_ASSIGN_OR_RETURN(const auto* request, call.Parse<cairn::v1::ReplaceRequest>());
  v1::MemberChange change;
  *change.mutable_replace() = *request;
  return Change<cairn::v1::ReplaceResponse>(call, worker, std::move(change));
}

Task ServeResize(UnaryCall& call) {
  CAIRN_CO_ASSIGN_OR_RETURN(const auto* request, call.Parse<cairn::v1::ResizeRequest>());
  const ApiDependencies& deps = call.backend().deps;
  if (request->size() > kMaxDeclaredSize)
    co_return absl::InvalidArgumentError(
        fmt::format("etcdserver: a cluster has 1 to {} voters", kMaxDeclaredSize));
  if (!deps.cluster.self_managed)
    co_return absl::FailedPreconditionError(
        "etcdserver: a declared size needs --self-managed on all members");
  v1::DeclareSize declare;
  declare.set_size(request->size());
  CAIRN_CO_RETURN_IF_ERROR(co_await call.ReadBarrier());
  // The leader declares the first size once it has seen that every member knows the command.
  if (deps.members()->declared_size == 0)
    co_return absl::UnavailableError("etcdserver: not all members have responded with --self-managed yet");
  if (declare.size() != 0) {
    const std::string body = declare.SerializeAsString();
    CAIRN_CO_RETURN_IF_ERROR(co_await call.Propose(CommandKind::kDeclareSize, body));
    CAIRN_CO_RETURN_IF_ERROR(call.result().status);
  }
  cairn::v1::ResizeResponse response = DescribeSize(*deps.members());
  FillHeader(call.backend(), kNoRevision, response);
  co_return call.Respond(response);
}

// The set of voters does not change, so this is an ordinary command.
Task ServeMemberUpdate(UnaryCall& call) {
  CAIRN_CO_ASSIGN_OR_RETURN(const auto* request, call.Parse<MemberUpdateRequest>());
  // etcd accepts any text here, and some of it crashes 3.4.
  if (!AreValid(request->peerurls())) co_return errors::MemberUrlsInvalid();
  CAIRN_CO_RETURN_IF_ERROR(co_await call.Propose(CommandKind::kUpdateMember, call.request_bytes()));
  if (!call.result().status.ok()) co_return call.result().status;
  co_return RespondWithMembers<etcdserverpb::MemberUpdateResponse>(call);
}

absl::StatusOr<etcdserverpb::MemberListResponse> ListMembersForPeer(
    const Backend& backend, const etcdserverpb::MemberListRequest& /*request*/) {
  if (backend.IsLearner()) return errors::NotSupportedForLearner();
  return ListMembers(backend);
}

Task ServeVersion(UnaryCall& call) { return call.Respond(DescribeVersion(call.backend())); }

}  // namespace

etcdserverpb::MemberListResponse ListMembers(const Backend& backend) {
  auto response = BuildMemberList<etcdserverpb::MemberListResponse>(*backend.deps.members());
  FillHeader(backend, kNoRevision, response);
  return response;
}

cairn::v1::VersionResponse DescribeVersion(const Backend& backend) {
  cairn::v1::VersionResponse response;
  FillHeader(backend, kNoRevision, response);
  response.set_server(backend.options.build_version);
  response.set_commit(backend.options.build_commit);
  response.set_supported_cluster_version(kSupportedClusterVersion);
  response.set_cluster_version(backend.deps.cluster.version());
  return response;
}

void AddClusterMethods(MethodTable& methods) {
  using enum AccessLevel;
  using enum Needs;
  // One thread makes the changes one after the other.
  const auto in_turn = [worker =
                            std::make_shared<BlockingPool>(16)](Task (*serve)(UnaryCall&, BlockingPool&)) {
    return [worker, serve](UnaryCall& call) { return serve(call, *worker); };
  };
  methods.Add({.path = "/etcdserverpb.Cluster/MemberAdd",
               .access = kRoot,
               .needs = kData,
               .json = {"cluster/member/add"},
               .audited = true,
               .urgent = true,
               .unary = in_turn(ServeMemberAdd)});
  methods.Add({.path = "/etcdserverpb.Cluster/MemberRemove",
               .access = kRoot,
               .needs = kData,
               .json = {"cluster/member/remove"},
               .audited = true,
               .urgent = true,
               .unary = in_turn(ServeMemberRemove)});
  methods.Add({.path = "/etcdserverpb.Cluster/MemberPromote",
               .access = kRoot,
               .needs = kData,
               .json = {"cluster/member/promote"},
               .audited = true,
               .urgent = true,
               .unary = in_turn(ServeMemberPromote)});
  methods.Add({.path = "/etcdserverpb.Cluster/MemberUpdate",
               .access = kRoot,
               .needs = kData,
               .json = {"cluster/member/update"},
               .audited = true,
               .urgent = true,
               .unary = ServeMemberUpdate});
  // Old clients send this to the peer port.
  methods.Add({.path = "/etcdserverpb.Cluster/MemberList",
               .access = kUser,
               .needs = kNone,
               .json = {"cluster/member/list"},
               .reads = true,
               .urgent = true,
               .unary = ServeMemberList,
               .peer = RespondAtOnce<etcdserverpb::MemberListRequest>(ListMembersForPeer)});
  methods.Add({.path = "/cairn.v1.Members/Replace",
               .access = kRoot,
               .needs = kData,
               .audited = true,
               .urgent = true,
               .slow = true,
               .unary = in_turn(ServeMemberReplace)});
  methods.Add({.path = "/cairn.v1.Members/Resize",
               .access = kRoot,
               .audited = true,
               .urgent = true,
               .slow = true,
               .unary = ServeResize});
  methods.Add(
      {.path = "/cairn.v1.Members/Version",
       .access = kNothing,
       .needs = kNone,
       .allowed_on_learner = true,
       .allowed_in_quarantine = true,
       .slow = true,
       .unary = ServeVersion,
       .peer = RespondAtOnce<cairn::v1::VersionRequest>(
           [](const Backend& backend, const auto& /*request*/) { return DescribeVersion(backend); })});
}

}  // namespace cairn::kv::api
