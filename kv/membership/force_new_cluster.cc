#include "kv/membership/force_new_cluster.h"

#include <fmt/format.h>

#include "kv/apply/database.h"
#include "kv/datadir/repair_files.h"
#include "kv/membership/lineage_file.h"
#include "kv/membership/stored_member.h"
#include "kv/store/directory/disk_store_directory.h"
#include "kv/store/revision_bump.h"
#include "kv/store/schema/schema.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/files.h"
#include "raft/base/status.h"
#include "raft/log/entropy.h"
#include "raft/log/posix_disk.h"
#include "raft/log/segmented_log.h"
#include "raft/replica/restart.h"

namespace cairn::kv {
namespace {

absl::Status ApplySoleMembership(MemberInfo self, raft::Term term, raft::StateMachine& machine) {
  Members alone;
  alone.config.voters.push_back(self.id);
  alone.members.push_back(std::move(self));
  const raft::SnapshotMeta state = machine.recovered();
  raft::ApplyItem item;
  item.entry = {.id = {.term = term, .index = Next(state.last.index)},
                .kind = raft::EntryKind::kMembership,
                .time = state.time,
                .proposal = {},
                .payload = Payload::FromString(schema::EncodeMembers(alone))};
  return machine.Apply(std::span(&item, 1));
}

}  // namespace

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

absl::Status MakeSoleMember(raft::NodeId self, const std::vector<std::string>& peer_urls,
                            const raft::RestoredState& log, KvDatabase& database, bool replaces_urls) {
  raft::StateMachine& machine = database.state_machine();
  CAIRN_RETURN_IF_ERROR(ApplyRestOfLog(log, self, machine));
  const std::shared_ptr<const Members> before = database.members();
  const MemberInfo* const recorded = before->Find(self);
  MemberInfo member = recorded != nullptr ? *recorded : MemberInfo{.id = self};
  if (recorded == nullptr || replaces_urls) member.peer_urls = peer_urls;
  // The change bypasses the log, where it would break Raft's rules for membership changes. The store is then
  // ahead of the log, as after a snapshot, and the next Reconcile() restarts the log there.
  CAIRN_RETURN_IF_ERROR(
      ApplySoleMembership(std::move(member), raft::Term{log.hard_state.term.value() + 1}, machine));
  return database.Close();
}

namespace {

constexpr char kForcedFile[] = "forced";

std::string ForcedPath(const std::string& directory) { return directory + "/" + kForcedFile; }

absl::Status RecordForceFlag(const std::string& directory, bool has_flag) {
  const std::string path = ForcedPath(directory);
  const auto is_present = [&path] { return files::Size(path).ok(); };
  // The sync covers a previous start that was killed before its own.
  if (is_present() == has_flag) return has_flag ? files::Sync(directory) : absl::OkStatus();
  if (has_flag)
    return files::Replace(directory, kForcedFile,
                          "While this file exists, --force-new-cluster is ignored.\n");
  files::RemoveTree(path);
  return is_present() ? absl::UnavailableError("cannot remove " + path) : files::Sync(directory);
}

// Other members may have given out later revisions, which must not get a second meaning.
absl::StatusOr<std::int64_t> ChooseBump(KvDatabase& database, const Settings& settings, bool had_others) {
  const bool follows = EtcdIsAuthority(database.follow().phase);
  const std::int64_t bump = settings.force_revision_bump.value_or(had_others && !follows ? kRevisionBump : 0);
  if (bump == 0) return bump;
  if (follows) {
    return absl::FailedPreconditionError(
        "this member follows etcd and must keep its revisions; leave out --force-new-cluster-bump-amount");
  }
  CAIRN_RETURN_IF_ERROR(RaiseRevision(database.reader().current_revision(), bump).status());
  return bump;
}

// The bump takes a log index of its own, so that the log restarts after it even if the process dies next. A
// new member then gets a snapshot; by replaying the log it would miss the bump. Returns that index.
absl::StatusOr<raft::Index> BumpClosedStore(const std::string& path, std::int64_t bump, raft::Term term) {
  DiskStoreDirectory directory(path, {});
  CAIRN_ASSIGN_OR_RETURN(const OpenedStore store, directory.OpenCurrent());
  CAIRN_ASSIGN_OR_RETURN(schema::StateRow state, schema::ReadMeta(*store.kv, schema::kStateRow,
                                                                  schema::DecodeState, schema::StateRow{}));
  state.applied = {.term = term, .index = Next(state.applied.index)};
  const std::unique_ptr<WriteBatch> batch = store.kv->NewBatch();
  CAIRN_RETURN_IF_ERROR(PutRaisedState(state, bump, *batch).status());
  CAIRN_RETURN_IF_ERROR(store.kv->Write(*batch));
  CAIRN_RETURN_IF_ERROR(store.kv->FlushAll());
  return state.applied.index;
}

absl::Status ForceNewCluster(DataDirectory& directory, const Settings& settings) {
  const raft::NodeId self = directory.identity().member;
  CAIRN_ASSIGN_OR_RETURN(const DamageFinding finding, ReadFinding(directory.path()));
  if (!finding.text.empty()) {
    return absl::FailedPreconditionError(
        fmt::format("this member is quarantined ({}); use another one, or restore a backup", finding.text));
  }
  CAIRN_ASSIGN_OR_RETURN(auto database, KvDatabase::Open(directory.store_path(), {}, {}));
  CAIRN_RETURN_IF_ERROR(CheckStoreHasMembers(*database->members(), directory.store_path()));
  CAIRN_ASSIGN_OR_RETURN(const auto disk, raft::PosixDisk::Open(directory.log_path()));
  CAIRN_ASSIGN_OR_RETURN(auto opened, raft::SegmentedLog::Open(*disk, {.must_exist = true}));
  CAIRN_RETURN_IF_ERROR(raft::ReplayCommitted(self, opened.contents, database->state_machine(), *opened.log));
  if (database->members()->WasRemoved(self)) {
    return absl::FailedPreconditionError(
        "this member was removed from its cluster; use another one, or restore a backup");
  }
  CAIRN_ASSIGN_OR_RETURN(
      raft::RestoredState log,
      raft::Reconcile(std::move(opened.contents), database->state_machine().recovered(), *opened.log));
  const raft::EntryId last = log.entries.empty() ? log.base.last : log.entries.back().id;
  const raft::EntryId known = ReadLineage(directory).committed;
  const bool lacks_entries = !raft::AtLeastAsUpToDate(last, known);
  if (lacks_entries) {
    if (last.index == raft::Index{}) {
      return absl::FailedPreconditionError(
          "this member is empty, and another one had the cluster's data; use that one, or restore a backup");
    }
    LogWarning(
        "the new cluster lacks entries that another member has committed",
        {{"last_index", fmt::to_string(last.index)}, {"committed_index", fmt::to_string(known.index)}});
  }
  CAIRN_ASSIGN_OR_RETURN(
      const std::int64_t bump,
      ChooseBump(*database, settings, lacks_entries || !database->members()->IsOnlyVoter(self)));

  // Change the ID first: once uncommitted entries are applied, no member of the old cluster may connect
  // again, including those unknown to this member.
  CAIRN_RETURN_IF_ERROR(directory.ChangeCluster(raft::ClusterId{RandomNonZero()}));
  const std::shared_ptr<const Members> before = database->members();
  // The bump precedes the change of members, so that no crash leaves a member that serves without it.
  if (bump > 0) {
    CAIRN_RETURN_IF_ERROR(ApplyRestOfLog(log, self, database->state_machine()));
    CAIRN_RETURN_IF_ERROR(database->Close());
    database.reset();
    CAIRN_ASSIGN_OR_RETURN(log.applied, BumpClosedStore(directory.store_path(), bump,
                                                        raft::Term{log.hard_state.term.value() + 1}));
    CAIRN_ASSIGN_OR_RETURN(database, KvDatabase::Open(directory.store_path(), {}, {}));
  }
  // etcd keeps the recorded URLs. Self-managed members join at once, and must not dial where the disk came
  // from.
  CAIRN_RETURN_IF_ERROR(MakeSoleMember(self, settings.advertise_peer_urls, log, *database,
                                       /*replaces_urls=*/settings.self_managed));
  LogWarning("forced a new cluster of this member alone; remove --force-new-cluster before the next start",
             {{"cluster", fmt::format("{:x}", directory.identity().cluster)},
              {"members_before", fmt::to_string(before->members.size())},
              {"revision", fmt::to_string(database->reader().current_revision())}});
  return absl::OkStatus();
}

}  // namespace

void IgnoreRepeatedForce(Settings& settings) {
  const std::string path = ForcedPath(settings.data_directory);
  if (!settings.force_new_cluster || !files::Size(path).ok()) return;
  settings.force_new_cluster = false;
  LogWarning(
      "--force-new-cluster is ignored, because the previous start had it too; remove the flag, or delete "
      "this file to force a new cluster again",
      {{"file", path}});
}

absl::Status ApplyForceFlag(DataDirectory& directory, const Settings& settings) {
  if (settings.force_new_cluster && !directory.is_new())
    CAIRN_RETURN_IF_ERROR(Annotate(ForceNewCluster(directory, settings), "--force-new-cluster"));
  // The member has not served yet, so a crash before this makes the next start repeat a harmless step.
  return RecordForceFlag(directory.path(), settings.has_force_flag);
}

}  // namespace cairn::kv
