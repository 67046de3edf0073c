#include "kv/membership/force_new_cluster.h"

#include <fmt/format.h>

#include "kv/apply/database.h"
#include "kv/datadir/finding_file.h"
#include "kv/membership/lineage_file.h"
#include "kv/membership/sole_membership.h"
#include "kv/membership/stored_member.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/status.h"
#include "raft/log/entropy.h"
#include "raft/log/posix_disk.h"
#include "raft/log/segmented_log.h"
#include "raft/replica/reconcile.h"
#include "raft/replica/replay.h"

namespace cairn::kv {

absl::Status ForceNewCluster(DataDirectory& directory, const std::vector<std::string>& peer_urls) {
  const raft::NodeId self = directory.identity().member;
  CAIRN_ASSIGN_OR_RETURN(const Finding finding, ReadFinding(directory.path()));
  if (!finding.text.empty()) {
    return absl::FailedPreconditionError(
        fmt::format("this member is quarantined ({}); use another one, or restore a backup", finding.text));
  }
  CAIRN_ASSIGN_OR_RETURN(const auto database, KvDatabase::Open(directory.store_path(), {}, {}));
  CAIRN_RETURN_IF_ERROR(CheckStoreHasMembers(*database->members(), directory.store_path()));
  raft::StateMachine& machine = database->state_machine();
  CAIRN_ASSIGN_OR_RETURN(const auto disk, raft::PosixDisk::Open(directory.log_path()));
  CAIRN_ASSIGN_OR_RETURN(auto opened, raft::SegmentedLog::Open(*disk, {.must_exist = true}));
  CAIRN_RETURN_IF_ERROR(raft::ReplayCommitted(self, opened.contents, machine, *opened.log));
  if (database->members()->WasRemoved(self)) {
    return absl::FailedPreconditionError(
        "this member was removed from its cluster; use another one, or restore a backup");
  }
  CAIRN_ASSIGN_OR_RETURN(const raft::RestoredState log,
                         raft::Reconcile(std::move(opened.contents), machine.recovered(), *opened.log));
  const raft::EntryId last = log.entries.empty() ? log.base.last : log.entries.back().id;
  if (const raft::EntryId known = ReadLineage(directory).committed; !raft::AtLeastAsUpToDate(last, known)) {
    if (last.index == raft::Index{}) {
      return absl::FailedPreconditionError(
          "this member is empty, and another one had the cluster's data; use that one, or restore a backup");
    }
    LogWarning(
        "the new cluster lacks entries that another member has committed",
        {{"last_index", fmt::to_string(last.index)}, {"committed_index", fmt::to_string(known.index)}});
  }

  // Change the ID first: once uncommitted entries are applied, no member of the old cluster may connect
  // again, including those unknown to this member.
  CAIRN_RETURN_IF_ERROR(directory.ChangeCluster(raft::ClusterId{RandomNonZero()}));
  const std::shared_ptr<const Members> before = database->members();
  CAIRN_RETURN_IF_ERROR(MakeSoleMember(self, peer_urls, log, *database));
  LogWarning("forced a new cluster of this member alone; remove --force-new-cluster before the next start",
             {{"cluster", fmt::format("{:x}", directory.identity().cluster)},
              {"members_before", fmt::to_string(before->members.size())}});
  return absl::OkStatus();
}

}  // namespace cairn::kv
