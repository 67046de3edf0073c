#include "kv/membership/membership_monitor.h"

#include <fmt/format.h>

#include <map>

#include "cairn/command.pb.h"
#include "kv/datadir/repair_files.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

constexpr char kRemoval[] = "cairn/removal";  // Status payload key of a RemovalError().
constexpr char kIdentityLost[] = "cairn/identity-lost";

}  // namespace

bool IsRemovalError(const absl::Status& status) { return status.GetPayload(kRemoval).has_value(); }

absl::Status RemovalError(const std::string& reason) {
  absl::Status status = absl::FailedPreconditionError(reason);
  status.SetPayload(kRemoval, absl::Cord());
  return status;
}

absl::Status MarkIdentityLost(absl::Status status) {
  status.SetPayload(kIdentityLost, absl::Cord());
  return status;
}

bool IsIdentityLost(const absl::Status& status) { return status.GetPayload(kIdentityLost).has_value(); }

absl::Status MembershipMonitor::Step(raft::ReplicaRuntime& replica) {
  CAIRN_RETURN_IF_ERROR(CheckNotRemoved());
  std::shared_ptr<const Members> members = database_.members();
  const bool changed = std::exchange(seen_members_, members) != members;
  if (!changed && !lacks_space_) return absl::OkStatus();
  is_learner_ = IsLearnerIn(*members);
  // Incarnations are published by commands, not by membership entries, so the transport learns them here and
  // can reject a member that returns without its data. New URLs and removals reach it the same way.
  absl::Status recorded = RecordIncarnations();
  if (!absl::IsResourceExhausted(recorded)) CAIRN_RETURN_IF_ERROR(recorded);
  replica.PeersChanged();
  recorded.Update(RecordMembers(directory_.path(), *members));
  lacks_space_ = absl::IsResourceExhausted(recorded);
  if (changed && !recorded.ok())
    LogWarning("cannot record the members", {{"reason", std::string(MessageOf(recorded))}});
  return absl::OkStatus();
}

// A joining member starts from the initial membership, which does not list it. Until it applies its own
// addition it counts as a learner, and rejects requests that need current state, above all MemberList.
bool MembershipMonitor::IsLearnerIn(const Members& members) const {
  const MemberInfo* const self = members.Find(directory_.identity().member);
  return self == nullptr || self->learner;
}

// Checks the local state and the peers' reports, because a removed member may never receive that entry.
absl::Status MembershipMonitor::CheckNotRemoved() {
  const raft::NodeId self = directory_.identity().member;
  std::string reason;
  if (database_.members()->WasRemoved(self)) {
    reason = fmt::format(
        "member {:x} was removed from cluster {:x}: to use its machine again, add a member and start it with "
        "an empty data directory and --initial-cluster-state=existing",
        self, directory_.identity().cluster);
  } else {
    const absl::MutexLock lock(&removal_mu_);
    if (removal_.empty()) return absl::OkStatus();
    reason = removal_;
  }
  return RemovalError(reason);
}

// A crash loses applied state that is not flushed, and a peer without its data could connect before replay.
absl::Status MembershipMonitor::RecordIncarnations() {
  // First, since an earlier release may have filled the file.
  if (const absl::Status pruned = seen_peers_.Prune(*seen_members_); !pruned.ok() && !lacks_space_)
    LogWarning("cannot shorten the file 'peers'", {{"reason", std::string(MessageOf(pruned))}});
  for (const MemberInfo& member : seen_members_->members) {
    if (!member.incarnation || member.id == directory_.identity().member) continue;
    CAIRN_RETURN_IF_ERROR(Annotate(seen_peers_.Replace(member.id, *member.incarnation),
                                   "cannot record the incarnation of a member"));
  }
  return absl::OkStatus();
}

void MembershipMonitor::OnRemovalReported(std::string_view reason) {
  const absl::MutexLock lock(&removal_mu_);
  removal_ = reason;
}

// A voter never becomes a learner again. A promotion is applied before Step() sees it, and a client that
// knows of the promotion must not be rejected.
bool MembershipMonitor::IsLearner() const {
  return is_learner_.load(std::memory_order_relaxed) && IsLearnerIn(*database_.members());
}

std::vector<raft::PeerPort::Peer> PeersOf(raft::NodeId self, const raft::Membership& membership,
                                          const Members& applied, const SeenPeers& seen) {
  std::map<raft::NodeId, raft::PeerPort::Peer> known;
  for (const MemberInfo& member : applied.members) {
    known[member.id] = {.id = member.id, .urls = member.peer_urls, .incarnation = member.incarnation};
  }
  kv::v1::MemberDirectory directory;
  if (!membership.context.empty() && directory.ParseFromString(membership.context)) {
    for (const kv::v1::MemberAttributes& member : directory.members()) {
      raft::PeerPort::Peer& peer = known[raft::NodeId{member.member_id()}];
      peer.id = raft::NodeId{member.member_id()};
      peer.urls.assign(member.peer_urls().begin(), member.peer_urls().end());
      if (member.incarnation() != 0) peer.incarnation = raft::Incarnation{member.incarnation()};
    }
  }
  std::vector<raft::PeerPort::Peer> peers;
  for (const raft::NodeId id : membership.config.All()) {
    const auto found = known.find(id);
    if (id == self || found == known.end()) continue;
    raft::PeerPort::Peer& peer = peers.emplace_back(found->second);
    if (!peer.incarnation) peer.incarnation = seen.IncarnationOf(id);
  }
  return peers;
}

}  // namespace cairn::kv
