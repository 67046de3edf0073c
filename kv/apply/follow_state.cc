#include <utility>

#include "kv/apply/request.h"
#include "kv/model/errors.h"
#include "kv/store/schema/follow_rows.h"

// The phases of a takeover from etcd.
namespace cairn::kv {
namespace {

// Only kVerifying starts an attempt, so a cancelled attempt never fences again.
bool IsTransition(const FollowState& from, const FollowState& to) {
  using enum FollowPhase;
  if (to.version != from.version + 1 || from.diverged) return false;
  if (to.attempt != from.attempt + (to.phase == kVerifying ? 1 : 0)) return false;
  switch (to.phase) {
    case kNone:
      break;
    case kLoading:
      return !HasTakenOver(from.phase);
    case kFollowing:
      return from.phase == kLoading || from.phase == kVerifying || from.phase == kUnfencing;
    case kVerifying:
      return from.phase == kFollowing;
    case kFencing:
      return from.phase == kVerifying;
    case kUnfencing:
    case kFinishing:
      return from.phase == kFencing;
    case kComplete:
      return from.phase == kFinishing;
  }
  return false;
}

}  // namespace

absl::StatusOr<std::unique_ptr<KvResult>> ApplyFollowState(ApplyContext& context, std::string_view body) {
  Writer& writer = context.writer;
  absl::StatusOr<FollowState> next = schema::DecodeFollow(body);
  if (!next.ok() || !IsTransition(writer.follow(), *next) ||
      (next->phase == FollowPhase::kFinishing && next->final_revision != writer.revision())) {
    return RejectedResult(context, errors::FollowConflict());
  }
  if (writer.follow().phase == FollowPhase::kNone) {
    if (writer.revision() != kFirstRevision || writer.leases().size() > 0 || writer.auth().revision > 1)
      return RejectedResult(context, errors::FollowerNotEmpty());
    if (writer.cluster_version() < kClusterVersionWithFollow)
      writer.RaiseClusterVersion(kClusterVersionWithFollow);
  }
  writer.SetFollow(*std::move(next));
  return FinishResult(context, MessageWriter(context.pin_bytes));
}

}  // namespace cairn::kv
