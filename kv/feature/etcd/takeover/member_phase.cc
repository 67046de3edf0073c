#include "kv/feature/etcd/takeover/member_phase.h"

#include "kv/model/errors.h"

namespace cairn::kv::etcd::takeover {

MemberPhase MemberPhaseOf(FollowPhase phase, bool has_flag, Revision revision, std::uint64_t auth_revision) {
  if (!has_flag) return EtcdIsAuthority(phase) ? MemberPhase::kNoFlag : MemberPhase::kIndependent;
  switch (phase) {
    case FollowPhase::kNone:
      return MemberPhase::kEmpty;
    case FollowPhase::kLoading:  // A load copies the users before the first key.
      return revision > kFirstRevision || auth_revision > 1 ? MemberPhase::kLoading : MemberPhase::kEmpty;
    case FollowPhase::kFollowing:
      return MemberPhase::kFollowing;
    case FollowPhase::kVerifying:
      return MemberPhase::kVerifying;
    case FollowPhase::kFencing:
    case FollowPhase::kUnfencing:
      return MemberPhase::kFenced;
    case FollowPhase::kFinishing:
      return MemberPhase::kFinishing;
    case FollowPhase::kComplete:
      break;
  }
  return MemberPhase::kIndependent;
}

absl::Status CheckOffers(MemberPhase phase, api::Needs needs) {
  using enum api::Needs;
  switch (phase) {
    case MemberPhase::kNoFlag:
      return needs <= kClients ? absl::OkStatus() : errors::MemberDoesNotFollow();
    case MemberPhase::kEmpty:
      return needs <= kClients ? absl::OkStatus() : errors::LoadingFromEtcd();
    case MemberPhase::kLoading:
      return needs <= kUsers ? absl::OkStatus() : errors::LoadingFromEtcd();
    case MemberPhase::kFollowing:
    case MemberPhase::kVerifying:
    case MemberPhase::kFenced:
      return needs <= kKeys ? absl::OkStatus()
                            : absl::UnavailableError(
                                  "etcdserver: not available until the takeover from etcd is complete");
    case MemberPhase::kFinishing:
    case MemberPhase::kIndependent:
      break;
  }
  return absl::OkStatus();
}

}  // namespace cairn::kv::etcd::takeover
