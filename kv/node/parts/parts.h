#pragma once

#include <absl/status/statusor.h>

#include <memory>

#include "kv/datadir/repair_files.h"
#include "kv/feature/recovery/backup/backup_schedule.h"
#include "kv/membership/member_changes.h"
#include "kv/node/node_auth.h"
#include "kv/node/parts/part.h"

namespace cairn::kv::node {

// The factories of the parts. The arguments must outlive the part. A part whose flags are not
// set only reports its metrics.

// The periodic jobs that propose entries: publication, lease expiry, promotions, digests.
std::unique_ptr<Part> MakeJobs(const PartContext& member, NodeAuth& auth, MemberChanges& member_changes);
// Those that keep the store within its disk and its quota.
std::unique_ptr<Part> MakeSpaceJobs(const PartContext& member, std::chrono::steady_clock::time_point now);
// Drives kv/supervisor: the survey, degradation, leadership transfers and self-management.
absl::StatusOr<std::unique_ptr<Part>> MakeSupervision(PartContext& member, MemberChanges& member_changes);
// With --root-password-file, keeps clients out until it has enabled authentication.
absl::StatusOr<std::unique_ptr<Part>> MakeRootPassword(const PartContext& member);
// Keeps the certificates of other hosts off a peer port that shares its CA with the clients.
absl::StatusOr<std::unique_ptr<Part>> MakePeerAdmission(const PartContext& member);
// Recounts the usage of prefixes with a quota.
std::unique_ptr<Part> MakePrefixQuotaRecount(const PartContext& member);
// Reports that usage to the API, the metrics and the log.
std::unique_ptr<Part> MakePrefixQuotaReports(const PartContext& member);
// Keeps the times of revisions right on a member whose clock is wrong, and reports that clock.
std::unique_ptr<Part> MakeClockComparison(const PartContext& member);
std::unique_ptr<Part> MakeTracing(const PartContext& member);
// Serves the peers that repair themselves, and reports this member's past repairs.
std::unique_ptr<Part> MakeRepair(const PartContext& member, const RepairHistory& history);
// With --follow-etcd, puts itself between the clients and Raft, and between the database and `hub`.
absl::StatusOr<std::unique_ptr<Part>> MakeTakeover(PartContext& member, RevisionFeed& hub);
class NodeArchive;
std::unique_ptr<Part> MakeBackups(const PartContext& member, const NodeArchive& archive);

// For --backup-dir and for the archive's bases.
recovery::BackupSchedule::Options BackupOptionsOf(const NodeStorage& storage, raft::Group& group,
                                                  std::chrono::milliseconds interval);

}  // namespace cairn::kv::node
