#pragma once

#include <algorithm>
#include <array>
#include <string_view>

namespace cairn::kv::diagnosis {

struct CheckInfo {
  std::string_view name;  // Scripts and alerts match on it.
  std::string_view meaning;
};

// Every check that a finding can name. `cairnctl doctor --list-checks` prints this table, and
// docs/reference/doctor.md is generated from that.
inline constexpr auto kChecks = std::to_array<CheckInfo>({
    {"address-differs", "No peer reaches a member at the peer URL that the cluster has recorded for it."},
    {"alarm", "A NOSPACE or CORRUPT alarm is raised."},
    {"archive-damaged", "Objects that the archive needs are missing."},
    {"archive-failing", "The archive is behind, or its uploads, its base backup or its cleanup fail."},
    {"archive-gap", "History was compacted before it was archived, so some moments cannot be restored."},
    {"archive-mismatch", "The members have different --archive settings."},
    {"archive-unshared", "A member does not find the archive that the leader writes."},
    {"audit-failing", "A member's audit log fails, or has lost records."},
    {"audit-mismatch", "The members audit different keys."},
    {"backup-failing", "A member's scheduled backups fail."},
    {"certificate-expiry",
     "A certificate has expired, or has under 30 days and under a quarter of its lifetime left."},
    {"clock-differs", "A member's wall clock differs from those of its peers."},
    {"copy", "A second process runs on a copy of a member's data directory."},
    {"corruption", "A member has found its data corrupt, and does not serve it."},
    {"data-lost", "A member runs without the data that it once had."},
    {"election-churn", "The leader has changed more often than a rolling restart explains."},
    {"endpoint-unreachable", "An endpoint that doctor was given does not serve it."},
    {"etcd-unreachable", "During a live takeover, a member cannot read from the etcd that it follows."},
    {"former-member", "The folder former-member takes disk space that the member needs."},
    {"full-disk", "A member's disk is nearly full."},
    {"incomplete", "A member runs, but could be only partly checked."},
    {"lagging-member", "A member's applied state is behind the leader's by several seconds."},
    {"lease-cannot-expire", "The disks lack the space to delete the keys of an overdue lease."},
    {"lease-renewal-rejected", "A member rejects lease renewals from clients without a valid login."},
    {"member-degraded", "A member is so slow that it does not lead and is not ready."},
    {"member-rejoining", "A self-managed member has lost its data, and is replacing itself."},
    {"member-unreachable", "A member does not respond, or TLS connections to it fail."},
    {"mixed-versions", "The members run different releases."},
    {"no-authentication", "Authentication is off, so every client that can connect may do everything."},
    {"no-backups", "No member takes scheduled backups or writes an archive."},
    {"no-monitoring", "No member has served /metrics for 15 minutes, so no alert can fire."},
    {"no-quorum", "There is no quorum, so writes and linearizable reads fail."},
    {"no-tls", "A member accepts connections from the network without TLS."},
    {"one-way-partition", "One member cannot connect to another, which can connect to it."},
    {"open-peer-port", "Anybody who reaches a member's peer port can act as a member."},
    {"open-store", "Anybody who reaches a member can read and delete every key."},
    {"overload", "A member gets more requests than it can serve promptly."},
    {"partition", "Two members cannot connect to each other, or have no Raft stream."},
    {"pinned-space", "The archive or a long read keeps a member from freeing space that it needs."},
    {"prefix-quota", "A prefix has used 80 % of its quota or more."},
    {"prefix-quota-no-compaction", "Without automatic compaction, history will fill the prefix quotas."},
    {"prefix-quota-unused", "A quota matches no key and no role, although a similar prefix does."},
    {"prefix-quotas-exceed-disk", "The prefix quotas together allow more than a store can hold."},
    {"quota", "A member's store uses over 80 % of --quota-backend-bytes."},
    {"repeated-repairs", "A member has begun several repairs in a row, and delays the next."},
    {"replacement-blocked", "A self-managed member that loses its data may be unable to replace itself."},
    {"self-management-off", "Some members run with --self-managed, and others do not."},
    {"self-repair", "A member has begun to repair itself from the others within the last day."},
    {"shared-ca", "A client's certificate may be accepted at a member's peer port."},
    {"shared-failure-domain", "The loss of one host, disk or zone would take the quorum with it."},
    {"shared-limit", "A member was at or near a limit that all its clients share."},
    {"size-differs", "The number of voters is not the declared size of the self-managed cluster."},
    {"slow-connection", "Two members replicate, but a new connection between them timed out."},
    {"slow-disk", "A member's log writes are slow, or one has not returned."},
    {"slow-progress", "A member is stalled or slow, but the others are no better."},
    {"slow-watchers", "Watchers do not read their events as fast as they occur."},
    {"snapshot-does-not-fit", "A member needs a snapshot, and its disk lacks the space for it."},
    {"split-history", "Members hold two different histories."},
    {"state-new", "A member's settings would let it found an empty cluster if disks were lost."},
    {"takeover-fenced", "A cut-over from etcd is holding writes."},
    {"takeover-flag", "The cluster follows etcd, but a member was started without --follow-etcd."},
    {"takeover-loading", "During a live takeover, a member has not loaded etcd's data yet."},
    {"takeover-stalled", "During a live takeover, a member cannot copy etcd's data."},
    {"tls-reload", "A member cannot reload its TLS files."},
    {"two-voters", "The cluster has two voters, so it survives no failure."},
    {"write-waits", "A member's write waits for disk space."},
});

// The name of a check. One that kChecks lacks does not compile.
class CheckName {
 public:
  // NOLINTNEXTLINE(google-explicit-constructor): findings name their check by a literal.
  consteval CheckName(const char* name) : name_(name) {
    if (!std::ranges::contains(kChecks, name_, &CheckInfo::name)) AddThisNameToTheTableOfChecks();
  }

  [[nodiscard]] constexpr std::string_view text() const { return name_; }
  bool operator==(const CheckName&) const = default;

 private:
  static void AddThisNameToTheTableOfChecks();  // Not constexpr, so the compiler's error names it.

  std::string_view name_;
};

}  // namespace cairn::kv::diagnosis
