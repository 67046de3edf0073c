#include "kv/api/backend/backend.h"

#include "kv/model/errors.h"
#include "kv/model/member.h"
#include "raft/base/status.h"

namespace cairn::kv::api {

// Users that were imported from etcd may come without an auth revision.
bool Backend::HasUsedAuth() const {
  const std::shared_ptr<const auth::State> state = access.state();
  return state->revision > 1 || state->enabled || !state->users.all().empty() || !state->roles.all().empty();
}

MemberHealth Backend::health() const {
  return {.corruption = deps.corruption_state == nullptr ? "" : deps.corruption_state->finding(),
          .degradation = deps.degradation->cause(),
          .running = draining.load() ? errors::Stopped() : absl::OkStatus(),
          .keys = CheckOffers(Needs::kKeys),
          .leader = deps.group.has_leader() ? absl::OkStatus() : errors::NoLeader()};
}

bool Backend::IsUnlisted() const {
  return IsLearner() && deps.members()->Find(raft::NodeId{deps.identity.member_id}) == nullptr;
}

absl::Status Backend::CheckVoter() const {
  if (!IsLearner()) return absl::OkStatus();
  if (IsUnlisted()) return errors::CatchingUp();
  return IsLearner() ? errors::NotSupportedForLearner() : absl::OkStatus();  // It may just have been listed.
}

bool Backend::IsUninitialized() const {
  // A new member replays the cluster's past, including the time before `auth enable`.
  if (IsUnlisted()) return true;
  if (deps.reader.current_revision() > kFirstRevision || !deps.maintenance.digest) return false;
  const std::optional<StateDigest> latest = deps.maintenance.digest(raft::Index{0});
  return latest && latest->index == raft::Index{0};
}

// Decides whether this member serves a method now. A member whose data is corrupt could respond with success
// and wrong data, so it rejects the request and the client moves to another member. Methods that are allowed
// in quarantine stay available, for diagnosis and repair.
//
// A sole voter has no other member to send clients to. If its files are damaged it still serves reads, which
// fail by a checksum where they meet the damage, so that the rest of the data can be saved.
absl::Status Backend::CheckServes(const Method& method) const {
  CAIRN_RETURN_IF_ERROR(CheckOffers(method.needs));
  if (method.allowed_in_quarantine) return absl::OkStatus();
  if (deps.corruption_state == nullptr || !deps.corruption_state->is_corrupt())
    return deps.degradation->rejects_requests() ? errors::Stalled() : absl::OkStatus();
  const bool others_have_it = !deps.members()->IsOnlyVoter(raft::NodeId{deps.identity.member_id});
  if (others_have_it || deps.corruption_state->kind() != CorruptionKind::kDamage)
    return errors::Quarantined();
  return method.reads ? absl::OkStatus() : errors::Corrupt();
}

}  // namespace cairn::kv::api
