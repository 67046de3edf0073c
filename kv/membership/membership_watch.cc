#include "kv/membership/membership_watch.h"

#include <fmt/format.h>

#include "kv/datadir/repair_files.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/status.h"

namespace cairn::node {
namespace {

constexpr char kRemoval[] = "cairn/removal";  // The payload of TellsOfRemoval().

}  // namespace

bool TellsOfRemoval(const absl::Status& status) { return status.GetPayload(kRemoval).has_value(); }

absl::Status RemovalError(const std::string& reason) {
  absl::Status status = absl::FailedPreconditionError(reason);
  status.SetPayload(kRemoval, absl::Cord());
  return status;
}

absl::Status MembershipWatch::Step(raft::ReplicaRuntime& replica) {
  CAIRN_RETURN_IF_ERROR(CheckNotRemoved());
  std::shared_ptr<const kv::Members> members = database_.members();
  if (members == seen_members_) return absl::OkStatus();
  seen_members_ = std::move(members);
  is_learner_ = IsLearnerIn(*seen_members_);
  // A member's incarnation comes with its first announcement, not with a change of membership: the transport
  // hears of it here, and holds it against whoever comes back without that member's data. So it does of new
  // addresses, and of who was removed.
  CAIRN_RETURN_IF_ERROR(RecordIncarnations());
  replica.PeersChanged();
  if (const absl::Status recorded = RecordMembers(directory_.path(), *seen_members_); !recorded.ok()) {
    LogWarning("cannot record the peer URLs for self-repair", {{"reason", std::string(MessageOf(recorded))}});
  }
  return absl::OkStatus();
}

// Who joins begins with the state of the founders, which does not know of it: until it has found itself in
// the log it has to say no to what only an up-to-date member can answer, the list of members above all.
bool MembershipWatch::IsLearnerIn(const kv::Members& members) const {
  const kv::MemberInfo* const self = members.Find(directory_.identity().member);
  return self == nullptr || self->learner;
}

// By its own state, or by the word of a member that is ahead: the log does not tell whoever is removed.
absl::Status MembershipWatch::CheckNotRemoved() {
  const raft::NodeId self = directory_.identity().member;
  std::string reason;
  if (database_.members()->WasRemoved(self)) {
    reason = fmt::format(
        "member {:x} was removed from cluster {:x}: to use its machine again, add a member and start it with "
        "an empty data directory",
        self, directory_.identity().cluster);
  } else {
    const absl::MutexLock lock(&removal_mu_);
    if (removal_.empty()) return absl::OkStatus();
    reason = removal_;
  }
  return RemovalError(reason);
}

// What is applied may be forgotten in a crash until it is flushed, and a member without its data might come
// first then.
absl::Status MembershipWatch::RecordIncarnations() {
  for (const kv::MemberInfo& member : seen_members_->members) {
    if (!member.incarnation || member.id == directory_.identity().member) continue;
    CAIRN_RETURN_IF_ERROR(Annotate(seen_peers_.Replace(member.id, *member.incarnation),
                                   "cannot record the incarnation of a member"));
  }
  return absl::OkStatus();
}

void MembershipWatch::OnRemovalReported(std::string_view reason) {
  const absl::MutexLock lock(&removal_mu_);
  removal_ = reason;
}

// A voter never becomes a learner again. A promotion is in the state before Step() sees it, and a client that
// knows of it must not be refused.
bool MembershipWatch::IsLearner() const {
  return is_learner_.load(std::memory_order_relaxed) && IsLearnerIn(*database_.members());
}

}  // namespace cairn::node
