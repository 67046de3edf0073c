#include <algorithm>
#include <string>
#include <utility>

#include "etcd/rpc.pb.h"
#include "kv/apply/request.h"
#include "kv/model/errors.h"

namespace cairn::kv {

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

}  // namespace cairn::kv
