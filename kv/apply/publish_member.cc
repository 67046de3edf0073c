#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cairn/command.pb.h"
#include "kv/apply/request.h"
#include "kv/model/errors.h"

namespace cairn::kv {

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

}  // namespace cairn::kv
