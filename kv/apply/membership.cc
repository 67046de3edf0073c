#include "kv/apply/membership.h"

#include <absl/status/statusor.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cairn/command.pb.h"
#include "etcd/rpc.pb.h"
#include "kv/apply/request.h"
#include "kv/model/errors.h"
#include "kv/store/schema/schema.h"
#include "raft/base/probe.h"
#include "raft/base/status.h"
#include "raft/core/member_config.h"

namespace cairn::kv {
namespace {

std::vector<raft::NodeId> RemovedAfter(const Members& before, const raft::MemberConfig& after) {
  std::vector<raft::NodeId> removed = before.removed;
  for (const raft::NodeId id : before.config.All()) {
    if (!after.Contains(id) && !before.WasRemoved(id)) removed.push_back(id);
  }
  std::ranges::sort(removed);
  return removed;
}

// Adding a member at a retired one's URL is how an operator lets that host return.
std::vector<MemberInfo> RetiredAfter(const Members& before, const Members& from_entry) {
  std::vector<MemberInfo> retired = before.retired;
  std::erase_if(retired, [&](const MemberInfo& each) {
    return std::ranges::count(from_entry.retired, each.id, &MemberInfo::id) > 0 ||
           std::ranges::any_of(from_entry.members, [&](const MemberInfo& added) {
             return !added.enrolled && before.Find(added.id) == nullptr && SharePeerUrl(added, each);
           });
  });
  retired.insert(retired.end(), from_entry.retired.begin(), from_entry.retired.end());
  // Such as after `member update`, or an addition by a leader of an earlier release.
  std::erase_if(retired, [&](const MemberInfo& each) {
    return std::ranges::any_of(before.members, [&](const MemberInfo& other) {
      return other.id != each.id && !other.enrolled && SharePeerUrl(other, each);
    });
  });
  if (retired.size() > kMaxRetired) retired.erase(retired.begin(), retired.end() - kMaxRetired);
  return retired;
}

}  // namespace

absl::StatusOr<Members> MembersAfter(const Members& before, std::string_view payload) {
  CAIRN_ASSIGN_OR_RETURN(raft::Membership membership, raft::DecodeMembership(payload));
  Members from_entry;
  if (absl::StatusOr<Members> decoded = schema::DecodeMembers(payload); decoded.ok()) {
    from_entry = *std::move(decoded);
  } else {
    CAIRN_PROBE("membership_context_unknown");  // All members ignore the same bytes.
  }
  Members after{.config = std::move(membership.config),
                .members = {},
                .removed = {},
                .declared_size = before.declared_size,
                .retired = RetiredAfter(before, from_entry)};
  after.removed = RemovedAfter(before, after.config);
  for (const raft::NodeId id : after.config.All()) {
    const MemberInfo* info = from_entry.Find(id);
    if (info == nullptr) info = before.Find(id);
    MemberInfo member = info == nullptr ? MemberInfo{.id = id} : *info;
    member.joining = member.joining && after.config.IsLearner(id);
    member.learner = after.config.IsLearner(id) && !member.joining;
    // A voter that an operator adds must not make another one surplus.
    if (after.declared_size > 0 && !member.enrolled && !before.config.IsVoter(id) &&
        after.config.IsVoter(id) && after.config.voters.size() > before.config.voters.size()) {
      after.declared_size =
          std::max(after.declared_size, static_cast<std::uint32_t>(after.config.voters.size()));
    }
    member.enrolled = member.enrolled && member.learner;
    if (!member.enrolled || !after.config.Contains(member.replaces)) member.replaces = {};
    after.members.push_back(std::move(member));
  }
  return after;
}

absl::StatusOr<std::unique_ptr<KvResult>> ApplyPublishMember(ApplyContext& context, std::string_view body) {
  v1::PublishMember request;
  if (!request.ParseFromArray(body.data(), static_cast<int>(body.size()))) {
    return RejectedResult(context,
                          absl::InvalidArgumentError("the body of the publication cannot be decoded"));
  }
  Members members = context.writer.members();
  const auto member =
      std::find_if(members.members.begin(), members.members.end(),
                   [&request](const MemberInfo& info) { return info.id.value() == request.member_id(); });
  if (member == members.members.end()) return RejectedResult(context, errors::MemberNotFound());
  const raft::Incarnation incarnation{request.incarnation()};
  if (member->incarnation && *member->incarnation != incarnation) {
    // A new data directory with the same member ID has lost its votes.
    return RejectedResult(
        context, absl::FailedPreconditionError(fmt::format(
                     "member {:x} has lost its data: put a new member in its place", member->id.value())));
  }
  member->name = request.name();
  member->client_urls.assign(request.client_urls().begin(), request.client_urls().end());
  // Peer URLs change only through MemberUpdate, because peers must learn them before the member moves.
  if (member->peer_urls.empty()) {
    member->peer_urls.assign(request.peer_urls().begin(), request.peer_urls().end());
  }
  member->incarnation = incarnation;
  context.writer.SetMembers(std::move(members));
  return FinishResult(context, MessageWriter(context.pin_bytes));
}

absl::StatusOr<std::unique_ptr<KvResult>> ApplyUpdateMember(ApplyContext& context, std::string_view body) {
  etcdserverpb::MemberUpdateRequest request;
  if (!request.ParseFromArray(body.data(), static_cast<int>(body.size()))) {
    return RejectedResult(context, absl::InvalidArgumentError("the body of the update cannot be decoded"));
  }
  Members members = context.writer.members();
  const raft::NodeId id{request.id()};
  if (members.Find(id) == nullptr) return RejectedResult(context, errors::MemberNotFound());
  for (const std::string& url : request.peerurls()) {
    if (members.HasPeerUrl(url, id)) return RejectedResult(context, errors::PeerUrlExists());
  }
  const auto member = std::ranges::find(members.members, id, &MemberInfo::id);
  member->peer_urls.assign(request.peerurls().begin(), request.peerurls().end());
  context.writer.SetMembers(std::move(members));
  return FinishResult(context, MessageWriter(context.pin_bytes));
}

absl::StatusOr<std::unique_ptr<KvResult>> ApplyDeclareSize(ApplyContext& context, std::string_view body) {
  const auto request = ParseBody<v1::DeclareSize>(body);
  if (!request || request->size() == 0)
    return RejectedResult(context, absl::InvalidArgumentError("the declared size cannot be decoded"));
  Members members = context.writer.members();
  if (!request->initial()) {
    members.declared_size = request->size();
  } else if (members.declared_size == 0) {
    members.declared_size =
        std::max(request->size(), static_cast<std::uint32_t>(members.config.voters.size()));
  }
  if (context.writer.cluster_version() < kClusterVersionWithSize)
    context.writer.RaiseClusterVersion(kClusterVersionWithSize);
  context.writer.SetMembers(std::move(members));
  return FinishResult(context, MessageWriter(context.pin_bytes));
}

}  // namespace cairn::kv
