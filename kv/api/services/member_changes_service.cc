// cairn.kv.v1.MemberChanges, on the peer port: the changes that followers forward, and joins.
#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <set>
#include <string>

#include "cairn/member_changes.pb.h"
#include "kv/api/protocol/errors.h"
#include "kv/api/rpc/peer_call.h"
#include "kv/api/services/services.h"
#include "kv/membership/member_changes.h"
#include "kv/model/ctl_command.h"
#include "kv/model/monotonic_time.h"
#include "raft/base/join_text.h"

namespace cairn::kv::api {
namespace {

template <class Response>
absl::StatusOr<Response> WithEtcdError(absl::StatusOr<Response> result) {
  if (!result.ok()) return ToEtcdError(result.status());
  return result;
}

void ServeForwardedChange(BlockingPool& worker, Backend& backend, raft::UnaryRequest request) {
  v1::MemberChange change;
  if (!ParsePeerRequest(request, change, /*max_bytes=*/SIZE_MAX)) return;  // A follower has accepted it.
  RespondFromWorker(
      std::move(request), worker, [&backend, change = std::move(change)](const raft::UnaryRequest& call) {
        const absl::Duration timeout =
            std::min(absl::FromChrono(call.deadline - std::chrono::system_clock::now()),
                     absl::FromChrono(backend.options.membership_timeout));
        return WithEtcdError(backend.deps.cluster.changes->Execute(change, MonotonicNow() + timeout));
      });
}

// Finds the member that was added with the request's peer URLs.
absl::StatusOr<v1::JoinReply> FindJoiningMember(const Backend& backend, const v1::JoinRequest& request) {
  const std::multiset<std::string> urls(request.peer_urls().begin(), request.peer_urls().end());
  const std::shared_ptr<const Members> members = backend.deps.members();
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
  if (const ClusterVersion needed = backend.deps.cluster.version(); supported < needed) {
    return absl::FailedPreconditionError(
        fmt::format("the cluster has version {}, and the joining binary supports only {}: upgrade it", needed,
                    supported));
  }
  v1::JoinReply reply;
  reply.set_cluster(backend.deps.identity.cluster_id);
  reply.set_member(member->id.value());
  reply.set_genesis(backend.deps.cluster.genesis());
  return reply;
}

void ServeJoin(Backend& backend, raft::UnaryRequest request) {
  v1::JoinRequest joining;
  if (!ParsePeerRequest(request, joining)) return;
  // A lagging member could hand out a member ID that is already in use or removed.
  raft::Group& group = backend.deps.own_group != nullptr ? *backend.deps.own_group : backend.deps.group;
  group.ReadBarrier([&backend, call = std::move(request),
                     joining = std::move(joining)](const absl::Status& status) mutable {
    if (!status.ok()) return RejectPeer(call, ToEtcdError(status));
    RespondToPeer(call, WithEtcdError(FindJoiningMember(backend, joining)));
  });
}

}  // namespace

void AddMemberChangesMethods(MethodTable& methods) {
  using enum AccessLevel;
  using enum Needs;
  // The worker is not the clients', whose changes may wait for this one on another member.
  methods.Add(
      {.path = "/cairn.kv.v1.MemberChanges/Make",
       .access = kRoot,
       .needs = kData,
       .user_of_peer = UserIn<v1::MemberChange>,
       .peer = [worker = std::make_shared<BlockingPool>(16)](Backend& backend, raft::UnaryRequest request) {
         ServeForwardedChange(*worker, backend, std::move(request));
       }});
  // Succeeds only for a member that root has added.
  methods.Add(
      {.path = "/cairn.kv.v1.MemberChanges/Join", .access = kNothing, .needs = kNone, .peer = ServeJoin});
}

}  // namespace cairn::kv::api
