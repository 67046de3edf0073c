#include "kv/supervisor/joiner.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <ranges>
#include <utility>

#include "kv/model/text.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"
#include "raft/transport/wire_convert.h"

namespace cairn::kv::supervisor {
namespace {

constexpr std::size_t kMaxContacts = 64;
constexpr std::size_t kMaxContactBytes = 1024;
constexpr std::uint64_t kLogAndReserveBytes = 256 << 20;

// The lineages must agree too, because a second founding with the same flags has the same cluster ID.
bool AreOfOneCluster(const v1::MemberProbe& a, const v1::MemberProbe& b) {
  return a.cluster() == b.cluster() &&
         !raft::FindContradiction(raft::FromWire(a.lineage()), raft::FromWire(b.lineage()));
}

// REQUIRES: all have responded.
absl::Status CheckOneCluster(const ProbeRound& round) {
  for (const auto& [url, peer] : round) {
    for (const auto& [other_url, other] : round) {
      if (AreOfOneCluster(*peer, *other)) continue;
      return absl::FailedPreconditionError(
          fmt::format("the other members form two clusters, at {} and at {}; stop one: see \"Split history\" "
                      "in the runbook",
                      url, other_url));
    }
  }
  return absl::OkStatus();
}

bool IsAtOrBelow(const std::string& path, const std::string& directory) {
  return directory == "/" || (path + "/").starts_with(directory + "/");
}

// Whether the sender shows that a cluster has been founded.
bool HasPast(const v1::MemberProbe& probe) {
  return probe.state() != v1::MemberProbe::EMPTY && probe.state() != v1::MemberProbe::FOUNDING;
}

absl::Status CheckPeerAgrees(const v1::MemberProbe& own, const std::string& url,
                             const v1::MemberProbe& peer) {
  const auto reject = [&](std::string_view why) {
    return absl::FailedPreconditionError(fmt::format("{} {}", url, why));
  };
  if (peer.token() != own.token()) return reject("has another --initial-cluster-token");
  if (HasPast(peer)) {
    return reject(
        "has data of the cluster, but there is no leader. Start the other voters; if a majority is lost for "
        "good, a "
        "person must choose the survivor: see \"Recover from lost quorum\" in the runbook");
  }
  if (peer.state() == v1::MemberProbe::FOUNDING && peer.caller_known())
    return reject(
        "has met this member with another data directory; the other founders must elect a leader first");
  return absl::OkStatus();
}

// With constant flags, an empty majority cannot tell the first start from a lost quorum, and would serve an
// empty store beside the survivor. So every founder must respond and be empty, and so must every member with
// data that has ever called. An error gives the reason, for the operator.
absl::Status CheckMayFound(const v1::MemberProbe& own, const ProbeRound& round,
                           std::chrono::milliseconds listened) {
  bool has_begun = false;
  for (const auto& [url, peer] : round) {
    if (!peer.ok()) continue;
    CAIRN_RETURN_IF_ERROR(CheckPeerAgrees(own, url, *peer));
    has_begun = has_begun || peer->state() == v1::MemberProbe::FOUNDING;
  }
  for (const auto& [url, peer] : round) {
    if (absl::IsUnimplemented(peer.status()))
      return absl::FailedPreconditionError(url + " runs without --self-managed");
    if (peer.ok()) continue;
    return absl::UnavailableError(fmt::format("{} may have the cluster's data, and does not respond: {}", url,
                                              MessageOf(peer.status())));
  }
  if (own.state() != v1::MemberProbe::EMPTY || own.cluster() == 0) {
    return absl::FailedPreconditionError(
        "no member that responds has a cluster, and this one may not found it: that needs an empty data "
        "directory, an "
        "entry in --initial-cluster and --initial-cluster-state=new. If all data is lost, restore a backup");
  }
  for (const auto& [url, peer] : round) {
    if (!peer.ok() || peer->cluster() == own.cluster()) continue;
    return absl::FailedPreconditionError(url + (peer->cluster() == 0
                                                    ? " may not found a cluster; its log says why"
                                                    : " has another --initial-cluster or --restore-from"));
  }
  // The wait for members with data ends early if another founder has begun. That one has already waited, and
  // would elect a leader without this process.
  if (has_begun || listened >= Timing::kFoundingWait) return absl::OkStatus();
  return absl::UnavailableError(
      "all founders are empty; listening for other members before founding the cluster");
}

}  // namespace

Joiner::Joiner(Options options) : options_(std::move(options)) {
  std::erase_if(options_.contacts, [&](const std::string& url) {
    return options_.listed.contains(url) || std::ranges::count(options_.own.peer_urls(), url) > 0;
  });
}

void Joiner::OnCall(const v1::MemberProbe& caller) {
  if (caller.token() != own().token() || !HasPast(caller)) return;
  for (const std::string& url : caller.peer_urls()) {
    if (options_.contacts.size() < kMaxContacts && url.size() <= kMaxContactBytes &&
        EscapeUnprintable(url) == url && !options_.listed.contains(url) &&
        std::ranges::count(own().peer_urls(), url) == 0)
      options_.contacts.insert(url);
  }
}

std::set<std::string> Joiner::urls() const {
  std::set<std::string> all = options_.listed;
  all.insert(options_.contacts.begin(), options_.contacts.end());
  return all;
}

// A cluster that this process lists is the one that its operator means. A call from another proves nothing: a
// restored backup has the same token, secret and certificates, and a cluster keeps calling the address of a
// dead member, which a new cluster may have been given. Joining that would let its clients write to the wrong
// store. So a caller counts only if this process's URL, flags or files lead to it, and its name and secret
// fit too.
ProbeRound Joiner::OwnClusterIn(const ProbeRound& round) const {
  ProbeRound listed;
  ProbeRound callers;
  for (const auto& [url, peer] : round) {
    if (peer.ok() && peer->token() == own().token() && peer->state() == v1::MemberProbe::RUNNING)
      (options_.listed.contains(url) ? listed : callers).emplace(url, peer);
  }
  std::erase_if(callers, [&](const auto& each) {
    const v1::MemberProbe& caller = *each.second;
    if (listed.empty()) {
      return (!caller.lists_caller() && !options_.own_clusters.contains(raft::ClusterId{caller.cluster()})) ||
             caller.caller_differs();
    }
    return std::ranges::none_of(listed,
                                [&](const auto& one) { return AreOfOneCluster(*one.second, caller); });
  });
  listed.merge(callers);
  return listed;
}

std::vector<std::string> Joiner::Strangers(const ProbeRound& round) const {
  const ProbeRound own_cluster = OwnClusterIn(round);
  std::vector<std::string> strangers;
  for (const auto& [url, peer] : round) {
    if (!peer.ok() || peer->state() != v1::MemberProbe::RUNNING || options_.listed.contains(url) ||
        own_cluster.contains(url))
      continue;
    strangers.push_back(fmt::format(
        "{} has called this member, but is of cluster {:x}, which {}", url, peer->cluster(),
        peer->caller_differs() ? "has another join secret, or another name at this address"
                               : "its --initial-cluster does not lead to; that may be a restored backup"));
  }
  return strangers;
}

// A successor on a bare mount point loses its data when the volume comes. In a rolling reboot that would
// happen to one member while the next is down, and take the quorum for good. A volume may also be lost, so
// the wait ends.
absl::Status Joiner::CheckMounted(const ProbeRound& cluster) const {
  for (const auto& [url, peer] : cluster) {
    for (const std::string& mount_point : peer->caller_mount_points()) {
      for (const Directory& directory : options_.directories) {
        if (!IsAtOrBelow(directory.path, mount_point) || IsAtOrBelow(directory.mount_point, mount_point))
          continue;
        return absl::UnavailableError(fmt::format(
            "its predecessor had a volume at {}, where none is mounted; it waits {} s for that "
            "before it joins on the file system of {}",
            EscapeUnprintable(mount_point), Timing::kMountWait.count() / 1000, directory.mount_point));
      }
    }
  }
  return absl::OkStatus();
}

// Plans the joining of a cluster that has a leader, and decides whether the former member's files are deleted
// or set aside. They may be the last copy of some writes. So they are deleted only if space is short, and the
// cluster has the same history and every entry that they know to be committed.
//
// Say that the cluster's store and the former files take 1000 MiB each. With 5000 MiB free, the files stay.
// With 800 MiB free they are deleted, or the process waits if the cluster lacks some of their commits.
absl::StatusOr<Joiner::Plan> Joiner::PlanJoin(const ProbeRound& cluster, Space space) const {
  Plan plan;
  std::uint64_t needed = 0;
  bool has_all_of_former = false;
  const raft::Lineage& former = options_.former_lineage;
  for (const auto& [url, peer] : cluster) {
    if (peer->leader_urls().empty()) continue;
    CAIRN_ASSERT(plan.leader_urls.empty() || plan.cluster.value() == peer->cluster(), "{}", url);
    plan.cluster = raft::ClusterId{peer->cluster()};
    plan.evidence = fmt::format("{} names its leader, and {}", url,
                                options_.listed.contains(url) ? "is listed" : "is of this member's cluster");
    for (const std::string& leader : peer->leader_urls()) {
      if (std::ranges::count(plan.leader_urls, leader) == 0) plan.leader_urls.push_back(leader);
    }
    needed = needed == 0 ? peer->store_bytes() : std::min(needed, peer->store_bytes());
    const raft::Lineage lineage = raft::FromWire(peer->lineage());
    has_all_of_former |= !former.terms.empty() && options_.own_clusters.contains(plan.cluster) &&
                         !raft::FindContradiction(former, lineage) &&
                         raft::AtLeastAsUpToDate(lineage.committed, former.committed);
  }
  // Space is short below one and a half times the store, for compactions, plus the log and the reserve.
  plan.deletes_former_data = has_all_of_former && space.free < needed + needed / 2 + kLogAndReserveBytes;
  const std::uint64_t usable = space.free + (plan.deletes_former_data ? space.former : 0);
  if (usable >= needed) return plan;
  return absl::ResourceExhaustedError(fmt::format(
      "its disk has {} MiB free, and the cluster's store takes {} MiB; {}", usable >> 20, needed >> 20,
      space.former > 0 && !plan.deletes_former_data
          ? "enlarge the disk, or empty its directories if the former member's files are not needed"
          : "enlarge the disk"));
}

// Decides what an empty process does. The first rule that applies wins, since a wrong founding serves an
// empty or old store as current, and a needless wait costs only time:
//
// 1. If its own cluster has a leader, it joins, and never founds.
// 2. If a member with data has called since the round began, the round says nothing about it. It asks again.
// 3. Settings that are wrong for a founding are rejected wherever it would found the cluster.
// 4. If CheckMayFound() allows it, it founds, unless another member restores the data.
// 5. Otherwise it waits. The remaining cases only choose the reason that tells the operator most.
absl::StatusOr<Joiner::Plan> Joiner::Decide(const ProbeRound& round, std::chrono::milliseconds waited,
                                            Space space) const {
  const auto has_leader = [](const auto& each) { return !each.second->leader_urls().empty(); };
  ProbeRound cluster = OwnClusterIn(round);
  if (std::ranges::any_of(cluster, has_leader)) {
    if (absl::Status one = CheckOneCluster(cluster); !one.ok()) {
      // A listed address may have been given to another cluster. That cluster has no member at this process's
      // URL, which tells the two apart.
      std::erase_if(cluster, [](const auto& each) { return !each.second->lists_caller(); });
      if (!CheckOneCluster(cluster).ok() || std::ranges::none_of(cluster, has_leader)) return one;
    }
    if (waited < Timing::kMountWait) CAIRN_RETURN_IF_ERROR(CheckMounted(cluster));
    return PlanJoin(cluster, space);
  }
  if (!std::ranges::includes(std::views::keys(round), urls()))
    return absl::UnavailableError("a member with data has made contact");
  // Wrong settings for a founding are fatal only if there is no cluster to join. A cluster that exists would
  // have called within two probe intervals.
  if (!options_.may_found.ok() && waited >= 2 * Timing::kProbe &&
      CheckMayFound(own(), round, Timing::kFoundingWait).ok())
    return absl::PermissionDeniedError(options_.may_found.message());
  const absl::Status may_found = CheckMayFound(own(), round, waited);
  if (may_found.ok() && !options_.may_found.ok()) return absl::UnavailableError(options_.may_found.message());
  if (may_found.ok() && !options_.restorer.empty())
    return absl::UnavailableError(options_.restorer + " restores the cluster's data");
  if (may_found.ok()) return Plan{.evidence = "all listed members are empty, and no other has called"};
  if (!options_.missed_deadline.empty() && std::ranges::all_of(round, [](const auto& each) {
        return each.second.ok() && !HasPast(*each.second);
      })) {
    return absl::FailedPreconditionError(
        fmt::format("no member has a cluster, and this one started after --found-before={}. If the cluster "
                    "has never run, set a later time. If all data is lost, restore a backup",
                    options_.missed_deadline));
  }
  if (const std::vector<std::string> strangers = Strangers(round); cluster.empty() && !strangers.empty()) {
    return absl::FailedPreconditionError(
        "no listed member has a cluster; " + strangers.front() +
        ". To join it, list one of its members. To found a cluster instead, give all founders another "
        "--initial-cluster-token, and delete the file 'contacts'");
  }
  ProbeRound without_strangers = round;
  std::erase_if(without_strangers, [&](const auto& each) {
    return each.second.ok() && !options_.listed.contains(each.first) && !cluster.contains(each.first) &&
           each.second->state() == v1::MemberProbe::RUNNING;
  });
  const absl::Status reason = CheckMayFound(own(), without_strangers, waited);
  return reason.ok() ? may_found : reason;
}

}  // namespace cairn::kv::supervisor
