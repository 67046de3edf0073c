#include "kv/api/services/cluster_service.h"

#include <absl/time/clock.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>

#include "cairn/members.pb.h"
#include "kv/api/backend/header.h"
#include "kv/api/protocol/errors.h"
#include "kv/api/services/results.h"
#include "kv/membership/member_changes.h"
#include "kv/model/errors.h"
#include "raft/base/status.h"
#include "raft/transport/peer_url.h"

namespace cairn::kv::api {
namespace {

using etcdserverpb::MemberAddRequest;
using etcdserverpb::MemberUpdateRequest;

constexpr Revision kNoRevision{0};  // Cluster.* never names one.

void Describe(const MemberInfo& info, etcdserverpb::Member& member) {
  member.set_id(info.id.value());
  member.set_name(info.name);
  for (const std::string& url : info.peer_urls) member.add_peerurls(url);
  for (const std::string& url : info.client_urls) member.add_clienturls(url);
  member.set_islearner(info.learner);
}

template <class Response>
Response Described(const Members& members) {
  Response response;
  for (const MemberInfo& info : members.members) Describe(info, *response.add_members());
  return response;
}

template <class Response>
void Forget(std::uint64_t id, Response& response) {
  auto& members = *response.mutable_members();
  members.erase(std::remove_if(members.begin(), members.end(),
                               [id](const etcdserverpb::Member& member) { return member.id() == id; }),
                members.end());
}

template <class Response>
void AnswerMembers(UnaryCall& call) {
  auto response = Described<Response>(*call.backend().deps.members());
  FillHeader(call.backend(), kNoRevision, response);
  call.Answer(response);
}

bool AreValid(const google::protobuf::RepeatedPtrField<std::string>& peer_urls) {
  return !peer_urls.empty() &&
         std::ranges::all_of(peer_urls, [](const std::string& url) { return raft::ParsePeerUrl(url).ok(); });
}

template <class Response>
void Change(UnaryCall& call, v1::MemberChange change) {
  if (call.backend().deps.member_changes == nullptr) {
    return call.Refuse(NotImplemented("changes of membership", "this server has no part in them"));
  }
  change.set_user(call.caller().principal.user);
  change.set_login_revision(call.caller().principal.login_revision);
  call.OnWorker(
      call.backend().members_worker,
      [change = std::move(change)](Backend& backend) -> absl::StatusOr<KvResult> {
        const absl::Time deadline = absl::Now() + absl::FromChrono(backend.options.membership_budget);
        CAIRN_ASSIGN_OR_RETURN(const v1::MemberChanged changed,
                               backend.deps.member_changes->Request(change, deadline));
        const std::shared_ptr<const Members> members = backend.deps.members();
        auto response = Described<Response>(*members);
        // Who removes itself does not hear of it any more, and would list itself still.
        if (change.has_remove()) Forget(change.remove().id(), response);
        if (change.has_replace()) Forget(change.replace().old_member(), response);
        if constexpr (std::is_same_v<Response, etcdserverpb::MemberAddResponse>) {
          const MemberInfo* const added = members->Find(raft::NodeId{changed.added()});
          if (added != nullptr) Describe(*added, *response.mutable_member());
        }
        return ResultOf(response, kNoRevision);
      },
      &AnswerResult);
}

}  // namespace

etcdserverpb::MemberListResponse ListMembers(const Backend& backend) {
  auto response = Described<etcdserverpb::MemberListResponse>(*backend.deps.members());
  FillHeader(backend, kNoRevision, response);
  return response;
}

void ServeMemberList(UnaryCall& call) {
  const auto* request = call.Parse<etcdserverpb::MemberListRequest>();
  if (request == nullptr) return;
  if (!request->linearizable()) return AnswerMembers<etcdserverpb::MemberListResponse>(call);
  call.AfterReadBarrier([](UnaryCall& waited) {
    if (!waited.RefusedAfterWait()) AnswerMembers<etcdserverpb::MemberListResponse>(waited);
  });
}

void ServeMemberAdd(UnaryCall& call) {
  const auto* request = call.Parse<MemberAddRequest>();
  if (request == nullptr) return;
  if (!AreValid(request->peerurls())) return call.Refuse(errors::MemberUrlsInvalid());
  v1::MemberChange change;
  *change.mutable_add() = *request;
  Change<etcdserverpb::MemberAddResponse>(call, std::move(change));
}

void ServeMemberRemove(UnaryCall& call) {
  const auto* request = call.Parse<etcdserverpb::MemberRemoveRequest>();
  if (request == nullptr) return;
  v1::MemberChange change;
  *change.mutable_remove() = *request;
  Change<etcdserverpb::MemberRemoveResponse>(call, std::move(change));
}

void ServeMemberPromote(UnaryCall& call) {
  const auto* request = call.Parse<etcdserverpb::MemberPromoteRequest>();
  if (request == nullptr) return;
  v1::MemberChange change;
  *change.mutable_promote() = *request;
  Change<etcdserverpb::MemberPromoteResponse>(call, std::move(change));
}

void ServeMemberReplace(UnaryCall& call) {
  const auto* request = call.Parse<cairn::v1::ReplaceRequest>();
  if (request == nullptr) return;
  v1::MemberChange change;
  *change.mutable_replace() = *request;
  Change<cairn::v1::ReplaceResponse>(call, std::move(change));
}

// Who votes does not change, so it is a command like any other.
void ServeMemberUpdate(UnaryCall& call) {
  const auto* request = call.Parse<MemberUpdateRequest>();
  if (request == nullptr) return;
  // etcd takes any text here, and 3.4 ends over some.
  if (!AreValid(request->peerurls())) return call.Refuse(errors::MemberUrlsInvalid());
  call.ProposeThen(CommandKind::kUpdateMember, [](UnaryCall& proposed) {
    if (!proposed.wait_status().ok()) return proposed.Refuse(proposed.wait_status());
    if (!proposed.result().status.ok()) return proposed.Refuse(proposed.result().status);
    AnswerMembers<etcdserverpb::MemberUpdateResponse>(proposed);
  });
}

cairn::v1::VersionResponse DescribeVersion(const Backend& backend) {
  cairn::v1::VersionResponse response;
  FillHeader(backend, kNoRevision, response);
  response.set_server(backend.options.build_version);
  response.set_commit(backend.options.build_commit);
  response.set_supported_cluster_version(kSupportedClusterVersion);
  response.set_cluster_version(backend.deps.cluster_version());
  return response;
}

void ServeVersion(UnaryCall& call) { call.Answer(DescribeVersion(call.backend())); }

}  // namespace cairn::kv::api
