#include "kv/membership/force_new_cluster.h"

#include <fmt/format.h>

#include "kv/apply/database.h"
#include "kv/datadir/finding_file.h"
#include "kv/membership/stored_member.h"
#include "kv/store/schema/schema.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/status.h"
#include "raft/log/entropy.h"
#include "raft/log/posix_disk.h"
#include "raft/log/segmented_log.h"
#include "raft/replica/reconcile.h"

namespace cairn::node {
namespace {

absl::Status ApplyRestOfLog(const raft::RestoredState& log, raft::NodeId self, raft::StateMachine& machine) {
  std::vector<raft::ApplyItem> items;
  for (const raft::Entry& entry : log.entries) {
    if (entry.id.index <= log.applied) continue;
    items.emplace_back().entry = entry;
    if (entry.kind != raft::EntryKind::kMembership) continue;
    CAIRN_ASSIGN_OR_RETURN(const raft::Membership membership, raft::DecodeMembership(entry.payload.bytes()));
    // A pending removal of this member would retire its ID.
    if (!membership.config.Contains(self)) items.back().entry.kind = raft::EntryKind::kEmpty;
  }
  return items.empty() ? absl::OkStatus() : machine.Apply(items);
}

absl::Status ApplySoleMembership(kv::MemberInfo self, raft::Term term, raft::StateMachine& machine) {
  kv::Members alone;
  alone.config.voters.push_back(self.id);
  alone.members.push_back(std::move(self));
  const raft::SnapshotMeta state = machine.recovered();
  raft::ApplyItem item;
  item.entry = {.id = {.term = term, .index = Next(state.last.index)},
                .kind = raft::EntryKind::kMembership,
                .time = state.time,
                .proposal = {},
                .payload = Payload::FromString(kv::schema::EncodeMembers(alone))};
  return machine.Apply(std::span(&item, 1));
}

}  // namespace

absl::Status ForceNewCluster(DataDirectory& directory, const std::vector<std::string>& peer_urls) {
  const raft::NodeId self = directory.identity().member;
  CAIRN_ASSIGN_OR_RETURN(const Finding finding, ReadFinding(directory.path()));
  if (!finding.text.empty()) {
    return absl::FailedPreconditionError(
        fmt::format("this member is quarantined ({}); use another one, or restore a backup", finding.text));
  }
  CAIRN_ASSIGN_OR_RETURN(const auto database, kv::KvDatabase::Open(directory.store_path(), {}, {}));
  CAIRN_RETURN_IF_ERROR(CheckStoreHasMembers(*database->members(), directory.store_path()));
  if (database->members()->WasRemoved(self)) {
    return absl::FailedPreconditionError(
        "this member was removed from its cluster; use another one, or restore a backup");
  }
  raft::StateMachine& machine = database->state_machine();
  CAIRN_ASSIGN_OR_RETURN(const auto disk, raft::PosixDisk::Open(directory.log_path()));
  CAIRN_ASSIGN_OR_RETURN(auto opened, raft::SegmentedLog::Open(*disk, {.must_exist = true}));
  CAIRN_ASSIGN_OR_RETURN(const raft::RestoredState log,
                         raft::Reconcile(std::move(opened.contents), machine.recovered(), *opened.log));

  // Change the ID first: once uncommitted entries are applied, no member of the old cluster may connect
  // again, including those unknown to this member.
  CAIRN_RETURN_IF_ERROR(directory.ChangeCluster(raft::ClusterId{RandomNonZero()}));
  CAIRN_RETURN_IF_ERROR(ApplyRestOfLog(log, self, machine));
  const std::shared_ptr<const kv::Members> before = database->members();
  const kv::MemberInfo* const recorded = before->Find(self);
  // The change bypasses the log, where it would break Raft's rules for membership changes. The store is then
  // ahead of the log, as after a snapshot, and the next Reconcile() restarts the log there.
  CAIRN_RETURN_IF_ERROR(ApplySoleMembership(
      recorded != nullptr ? *recorded : kv::MemberInfo{.id = self, .peer_urls = peer_urls},
      raft::Term{log.hard_state.term.value() + 1}, machine));
  CAIRN_RETURN_IF_ERROR(database->Close());
  LogWarning("forced a new cluster of this member alone; remove --force-new-cluster before the next start",
             {{"cluster", fmt::format("{:x}", directory.identity().cluster)},
              {"members_before", fmt::to_string(before->members.size())}});
  return absl::OkStatus();
}

}  // namespace cairn::node
