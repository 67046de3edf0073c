#include "kv/membership/empty_founder.h"

#include <fmt/format.h>

#include <algorithm>

#include "kv/datadir/identity.h"
#include "raft/base/checksum.h"

namespace cairn::kv {
namespace {

// The log of a restored or converted member begins later.
bool BeganEmpty(const raft::LineageTracker& lineage) {
  const raft::Lineage known = lineage.known();
  const auto& terms = known.terms.empty() ? known.uncommitted_terms : known.terms;
  return lineage.log_is_empty() || (!terms.empty() && terms.front().id.index == raft::Index{1});
}

bool OtherHostsCanCall(const std::string& peer_url) {
  const absl::StatusOr<Url> url = ParseUrl(peer_url);
  return url.ok() && !url->IsWildcard() && url->host != "localhost" && url->host != "::1" &&
         !url->host.starts_with("127.");
}

}  // namespace

// A forced or restored cluster has another ID, and is what the operator has asked for. After a crash, a
// member that was added may be only in the log.
EmptyFounder::EmptyFounder(const Settings& settings, const DirectoryOwner& identity,
                           const raft::LineageTracker& lineage, const raft::RestoredState& log)
    : settings_(settings),
      lineage_(lineage),
      identity_(identity),
      is_empty_(lineage.log_is_empty()),
      founded_alone_(identity.cluster == ClusterIdOf({identity.member}) && BeganEmpty(lineage) &&
                     std::ranges::count(log.entries, raft::EntryKind::kMembership, &raft::Entry::kind) == 0) {
}

// Once it has had other members, a stray old disk must not stop it.
bool EmptyFounder::IsAlone(const Members& members) const {
  return founded_alone_ && members.members.size() == 1 && members.removed.empty();
}

// A self-managed member has listened already. Tests and development set-ups on one host start at once.
bool EmptyFounder::ShouldListen(const Members& members) const {
  return is_empty_ && IsAlone(members) && !settings_.self_managed && !settings_.joins &&
         std::ranges::any_of(settings_.advertise_peer_urls, OtherHostsCanCall);
}

std::uint64_t EmptyFounder::TagOf(raft::NodeId id, const Members& members) const {
  const MemberInfo* const member = members.Find(id);
  return member == nullptr || member->name.empty() ? 0 : Checksum(member->name, settings_.token_checksum);
}

bool EmptyFounder::HasJustFounded() const {
  return is_empty_ && std::chrono::steady_clock::now() - start_ < std::chrono::minutes(10);
}

// A restore or a forced start has changed the cluster's ID, and maybe the member's. A caller with another
// name or token merely has a dead member at this address. A drill with a copy of this member's data looks the
// same as its recovered cluster, so this counts only while the hosts of a cluster could still be booting.
bool EmptyFounder::IsOfRecoveredCluster(const raft::Hello& hello) const {
  return HasJustFounded() && (hello.receiver == identity_.member ||
                              hello.receiver_tag == Checksum(settings_.name, settings_.token_checksum));
}

bool EmptyFounder::IsOfGrownCluster(const raft::Hello& hello, const Members& members) const {
  return IsAlone(members) && (hello.cluster == identity_.cluster || IsOfRecoveredCluster(hello));
}

// Whether the caller has the cluster that this member's was founded in place of. That needs a cluster that
// has come to serve and began empty, since a restore is always on purpose.
//
// A caller that has recorded another directory for this member has another history, but either may be the
// original. Just after the founding, it is the caller's. Later the caller may be a stray disk, so it counts
// only if this cluster was founded without it and has committed less, and the operator has not confirmed it
// with the state `existing`.
bool EmptyFounder::IsReturningFounder(const raft::Hello& hello, const Members& members) const {
  const MemberInfo* const self = members.Find(identity_.member);
  const auto has_run = [](const MemberInfo& member) { return member.incarnation.has_value(); };
  // A member serves before it has published itself, and cannot publish once its peer has stopped.
  if (self == nullptr || self->incarnation.value_or(identity_.incarnation) != identity_.incarnation ||
      std::ranges::none_of(members.members, has_run))
    return false;
  if (hello.cluster != identity_.cluster) {
    // A member that has been added to a cluster starts empty too.
    const bool has_only_founders = identity_.cluster == ClusterIdOf(members.config.All());
    // The last founder of a healthy cluster is about to publish.
    return IsOfRecoveredCluster(hello) && has_only_founders && has_run(*self) &&
           !std::ranges::all_of(members.members, has_run) && BeganEmpty(lineage_);
  }
  const MemberInfo* const caller = members.Find(hello.member);
  const auto recorded = hello.lineage.incarnations.find(identity_.member);
  const bool knows_another_directory =
      recorded != hello.lineage.incarnations.end() && recorded->second != identity_.incarnation;
  if (!knows_another_directory || caller == nullptr || !BeganEmpty(lineage_)) return false;
  return HasJustFounded() || (!settings_.joins && !caller->incarnation &&
                              hello.lineage.committed.index > lineage_.known().committed.index);
}

void EmptyFounder::OnHello(const raft::Hello& hello, const Members& members) {
  if (hello.member == identity_.member || hello.lineage.committed.index == raft::Index{}) return;
  const bool is_alone = IsOfGrownCluster(hello, members);
  if (!is_alone && !IsReturningFounder(hello, members)) return;
  const absl::MutexLock lock(&mu_);
  evidence_ = fmt::format(
      "member {:x} has the data of a cluster that lists this peer URL, and this member has founded another "
      "beside it. Bring its own directory back, or {}",
      hello.member,
      is_alone ? "put a new member in its place ('cairnctl member replace')"
               : "recover the cluster from that member, as after a lost quorum. If that member's data is the "
                 "obsolete one, first stop that member and replace it");
}

std::string EmptyFounder::evidence() const {
  const absl::MutexLock lock(&mu_);
  return evidence_;
}

}  // namespace cairn::kv
