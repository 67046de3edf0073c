#include "kv/node/parts/part.h"

#include <algorithm>

#include "kv/api/protocol/peer_messages.h"
#include "kv/apply/kv_result.h"
#include "kv/feature/repair/protocol/source_search.h"
#include "raft/replica/group.h"

namespace cairn::kv::node {
namespace {

absl::Status AwaitUnlessStopped(const raft::AwaitedStatus& awaited, const std::stop_token& stop) {
  while (!stop.stop_requested()) {
    if (const auto status = awaited.WaitFor(std::chrono::milliseconds(100))) return *status;
  }
  return absl::CancelledError("the member stops");
}

}  // namespace

absl::Status PartContext::ProposeAndWait(Payload command, const std::stop_token& stop) const {
  const raft::AwaitedStatus applied;
  replica.Propose(std::move(command), [set = applied.Setter()](const auto& result) {
    set(result.ok() ? static_cast<KvResult&>(**result).status : result.status());
  });
  return AwaitUnlessStopped(applied, stop);
}

absl::Status PartContext::AwaitReadBarrier(const std::stop_token& stop) const {
  const raft::AwaitedStatus current;
  replica.ReadBarrier(current.Setter());
  return AwaitUnlessStopped(current, stop);
}

bool PartContext::FoundsCluster() const {
  const std::shared_ptr<const Members> members = database().members();
  return members->Find(self()) != nullptr &&
         std::ranges::none_of(members->members,
                              [](const MemberInfo& each) { return each.incarnation.has_value(); });
}

api::MemberPhase PartContext::phase() const {
  const FollowPhase phase = database().follow_phase();
  // Every request calls this, so the rest is read only while it matters.
  const bool loading = phase == FollowPhase::kLoading;
  return api::MemberPhaseOf(phase, settings.follow.has_value(),
                            loading ? database().reader().current_revision() : kFirstRevision,
                            loading ? database().auth()->revision : 0);
}

bool PartContext::Runs(api::BackgroundJob job) const {
  return !storage.corruption_state().is_corrupt() && api::Runs(job, phase());
}

bool PartContext::CanSelfRepair() const {
  return settings.self_repair && repair::HasQuorumWithout(database().members()->config, self());
}

bool ParsePeerRequest(raft::UnaryRequest& request, google::protobuf::MessageLite& message,
                      std::size_t max_bytes) {
  if (request.message.Length() <= max_bytes && message.ParseFromString(api::ContentOf(request.message)))
    return true;
  request.respond({grpc::StatusCode::INVALID_ARGUMENT, "malformed " + std::string(message.GetTypeName())},
                  {});
  return false;
}

}  // namespace cairn::kv::node
