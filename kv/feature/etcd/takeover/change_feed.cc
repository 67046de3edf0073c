#include "kv/feature/etcd/takeover/change_feed.h"

#include <fmt/format.h>

#include <algorithm>

#include "kv/feature/etcd/format/backup_file.h"
#include "kv/feature/etcd/takeover/fence.h"
#include "kv/feature/etcd/takeover/lease_mirror.h"
#include "kv/feature/etcd/takeover/source_snapshot.h"
#include "kv/model/errors.h"
#include "kv/model/monotonic_time.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"
#include "raft/log/entropy.h"

namespace cairn::kv::etcd::takeover {

ChangeBatcher::ChangeBatcher(LocalGroup& local, std::uint64_t load_version, std::optional<Revision> compacted)
    : window_(local), start_(local.revision()), compacted_(compacted.value_or(kNeverCompacted)) {
  batch_.set_from_watch(!compacted);
  batch_.set_after(start_.value());
  batch_.set_load_version(load_version);
}

absl::Status ChangeBatcher::Add(const KeyValueView& record) {
  if (record.mod <= proposed()) return absl::OkStatus();
  CAIRN_ASSERT(record.mod >= last_, "revision {} after {}", record.mod, last_);
  if (record.mod > last_) {
    if (record.mod > compacted_) CAIRN_RETURN_IF_ERROR(ProposeThrough(compacted_));
    // The first command compacts beyond the revision that watchers wait for, so that they are cancelled.
    if (bytes_ >= ProposalWindow::kEntryBytes / 2 && last_ > Next(start_))
      CAIRN_RETURN_IF_ERROR(ProposeThrough(last_));
    last_ = record.mod;
  }
  std::string& encoded = *batch_.add_records();
  AppendKeyValue(encoded, record);
  bytes_ += encoded.size();
  return absl::OkStatus();
}

absl::Status ChangeBatcher::AddEvents(const etcdserverpb::WatchResponse& response,
                                      std::size_t max_revision_bytes) {
  CAIRN_ASSERT(batch_.from_watch(), "events among a snapshot's records, after {}", last_);
  if (response.events().empty()) return absl::OkStatus();
  for (const mvccpb::Event& event : response.events()) {
    const mvccpb::KeyValue& kv = event.kv();
    KeyValueView record{.key = kv.key(), .value = {}, .mod = Revision{kv.mod_revision()}};
    if (record.mod <= complete_ && !awaits_fragment()) continue;  // A watch starts at an applied revision.
    if (record.mod < last_ || record.mod > Next(last_))
      return absl::OutOfRangeError(fmt::format("etcd's watch sent revision {} after {}", record.mod, last_));
    if (record.mod > last_) {
      complete_ = last_;
      revision_bytes_ = 0;
    }
    revision_bytes_ += sizeof(std::string) + kv.ByteSizeLong();
    if (revision_bytes_ > max_revision_bytes)
      return absl::OutOfRangeError(
          fmt::format("etcd's revision {} exceeds {} bytes", record.mod, max_revision_bytes));
    if (event.type() == mvccpb::Event::PUT) {
      record.value = kv.value();
      record.create = Revision{kv.create_revision()};
      record.version = kv.version();
      record.lease = LeaseId{kv.lease()};
    }
    CAIRN_RETURN_IF_ERROR(Add(record));
  }
  if (!response.fragment()) complete_ = last_;
  CAIRN_ASSERT(proposed() <= complete_, "proposed {}, but only {} is complete", proposed(), complete_);
  return absl::OkStatus();
}

absl::Status ChangeBatcher::Flush(Revision through) {
  CAIRN_RETURN_IF_ERROR(ProposeThrough(compacted_));
  return ProposeThrough(through);
}

absl::Status ChangeBatcher::ProposeThrough(Revision through) {
  if (through <= proposed()) return absl::OkStatus();
  CAIRN_ASSERT(through >= last_, "a command through {} would hold revision {}", through, last_);
  batch_.set_through(through.value());
  batch_.set_compact(through == compacted_ || (through < compacted_ && proposed() == start_));
  const std::string body = batch_.SerializeAsString();
  batch_.set_after(through.value());
  google::protobuf::RepeatedPtrField<std::string>().Swap(
      batch_.mutable_records());  // Clear() keeps the memory.
  bytes_ = 0;
  return window_.Add(CommandKind::kSourceChanges, body);
}

absl::Status LoadKeys(LocalGroup& local, std::uint64_t load_version, Snapshot& snapshot,
                      const Progress& progress) {
  ChangeBatcher batcher(local, load_version, snapshot.compacted());
  const Revision start = batcher.proposed();
  if (start > kFirstRevision && start < snapshot.compacted()) {
    // Compaction has removed the tombstones of the keys that were deleted in between.
    CAIRN_ASSIGN_OR_RETURN(const SnapshotKeys live, SnapshotKeys::Read(snapshot, snapshot.compacted()));
    Reader& reader = local.database().reader();
    const std::uint64_t keys = reader.sizes().keys;
    std::uint64_t seen = 0;
    const auto delete_if_gone = [&](const KeyValueView& kv) {
      CAIRN_RETURN_IF_ERROR(progress("finding deleted keys", ++seen, keys));
      return live.Contains(kv.key) ? absl::OkStatus()
                                   : batcher.Add({.key = kv.key, .value = {}, .mod = Next(start)});
    };
    CAIRN_RETURN_IF_ERROR(ScanKeys(reader, start, delete_if_gone));
  }
  CAIRN_ASSIGN_OR_RETURN(const Revision last, snapshot.ScanChanges([&](const EtcdChange& change) {
    return batcher.Add(change.kv);
  }));
  if (last < start) return errors::FollowConflict();  // Another leader has begun to load a newer snapshot.
  CAIRN_RETURN_IF_ERROR(batcher.Flush(last));
  CAIRN_RETURN_IF_ERROR(batcher.Drain());
  CAIRN_ASSERT(batcher.proposed() >= last, "loaded {} of {}", batcher.proposed(), last);
  return absl::OkStatus();
}

namespace {

absl::Status ApplySpooled(LocalGroup& local, SourceWatch& watch, std::uint64_t load_version) {
  ChangeBatcher batcher(local, load_version);
  while (watch.spooling() || batcher.awaits_fragment()) {
    CAIRN_RETURN_IF_ERROR(local.CheckLeads());
    CAIRN_ASSIGN_OR_RETURN(const pb::WatchResponse response, watch.Next());
    CAIRN_RETURN_IF_ERROR(batcher.AddEvents(response));
  }
  CAIRN_RETURN_IF_ERROR(batcher.Flush(batcher.complete()));
  return batcher.Drain();
}

}  // namespace

absl::Status ChangeFeed::Run() {
  if (HasTakenOver(local_.phase()) || local_.state().diverged) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(local_.Barrier());
  CAIRN_RETURN_IF_ERROR(local_.CheckWritable());
  if (local_.phase() == FollowPhase::kNone) CAIRN_RETURN_IF_ERROR(Begin());
  CAIRN_RETURN_IF_ERROR(local_.CheckLeads());
  const bool loads = local_.phase() == FollowPhase::kLoading;
  if (loads) CAIRN_RETURN_IF_ERROR(CheckNoOtherFence(source_, local_.state()));
  if (loads) CAIRN_RETURN_IF_ERROR(members_.Run(source_, [this] { return local_.CheckLeads(); }));
  CAIRN_ASSIGN_OR_RETURN(const Revision current, CheckedSourceRevision());
  CAIRN_ASSIGN_OR_RETURN(const auto watch, SourceWatch::Open(source_, loads ? current : local_.revision()));
  if (loads) CAIRN_RETURN_IF_ERROR(Load(*watch));
  LogInfo("following etcd", {{"step", "follow"}, {"revision", fmt::to_string(local_.revision())}});
  const absl::Status ended = Follow(*watch);
  return absl::IsOutOfRange(ended) ? Reload(ended) : ended;
}

absl::Status ChangeFeed::Begin() {
  CAIRN_RETURN_IF_ERROR(local_.CheckNoOwnData());  // This cluster's other members may not know the command.
  CAIRN_ASSIGN_OR_RETURN(const std::uint64_t cluster_id, source_.CheckEndpoints());
  return local_.Enter(FollowPhase::kLoading,
                      {.source_cluster_id = cluster_id, .fence_base = RandomNonZero()});
}

absl::StatusOr<Revision> ChangeFeed::CheckedSourceRevision() {
  const FollowState state = local_.state();
  const Revision applied = local_.revision();
  CAIRN_ASSIGN_OR_RETURN(const Revision current, source_.CurrentRevision());
  if (current >= applied) return current;
  return EndDiverged(state, fmt::format("etcd's revision fell from {} to {}", applied, current));
}

absl::Status ChangeFeed::EndDiverged(FollowState state, std::string_view cause) {
  state.diverged = true;
  state.failure =
      fmt::format("{}, as after a restore: delete cairn's data directories and start again", cause);
  CAIRN_RETURN_IF_ERROR(local_.Enter(FollowPhase::kLoading, state));
  return absl::DataLossError(state.failure);
}

absl::Status ChangeFeed::Load(SourceWatch& watch) {
  const std::uint64_t version = local_.state().version;
  CAIRN_RETURN_IF_ERROR(watch.StartSpooling(scratch_));
  LogInfo("downloading a snapshot of etcd", {{"step", "download"}});
  const Progress progress = LoggedProgress([this] { return local_.CheckLeads(); });
  CAIRN_ASSIGN_OR_RETURN(Snapshot snapshot, DownloadSnapshot(source_, scratch_, progress));
  LogInfo("loading etcd's snapshot", {{"step", "load"}, {"bytes", fmt::to_string(snapshot.file().bytes())}});
  CAIRN_RETURN_IF_ERROR(auth_.CopyPasswords(snapshot, version).status());
  if (const std::string dropped = WarningOfDroppedQuotas(snapshot.file()); !dropped.empty())
    LogWarning(dropped);
  absl::StatusOr<FollowState> loaded = LoadOnce(snapshot, progress);
  // Raft's backpressure is no reason to download again.
  while (raft::RaftErrorOf(loaded.status()) && local_.Sleep(absl::Milliseconds(200)) &&
         local_.CheckLeads().ok())
    loaded = LoadOnce(snapshot, progress);
  CAIRN_ASSIGN_OR_RETURN(const FollowState state, std::move(loaded));

  // The store is now a state that etcd once had, so a failure below needs no other snapshot.
  auth_.Sync().IgnoreError();
  MirrorLeases(local_, source_, state.version).IgnoreError();
  absl::Status caught_up = ApplySpooled(local_, watch, state.version);
  CAIRN_RETURN_IF_ERROR(local_.Enter(FollowPhase::kFollowing, state));
  return caught_up;
}

absl::StatusOr<FollowState> ChangeFeed::LoadOnce(Snapshot& snapshot, const Progress& progress) {
  FollowState state = local_.state();
  if (state.phase != FollowPhase::kLoading) return errors::FollowConflict();
  // A new version, so that no command of an earlier try is applied between those of this one.
  CAIRN_RETURN_IF_ERROR(local_.Enter(FollowPhase::kLoading, state));
  ++state.version;
  const bool was_empty = local_.revision() == kFirstRevision;
  CAIRN_RETURN_IF_ERROR(LoadKeys(local_, state.version, snapshot, progress));
  if (was_empty) return state;
  // A restore with --bump-revision looks like a compaction, but changes keys that were not loaded again.
  CAIRN_ASSIGN_OR_RETURN(const SnapshotKeys keys, SnapshotKeys::Read(snapshot));
  const absl::Status equal = keys.Compare(local_.database().reader(), progress);
  CAIRN_RETURN_IF_ERROR(absl::IsFailedPrecondition(equal) ? EndDiverged(state, MessageOf(equal)) : equal);
  return state;
}

absl::Status ChangeFeed::Follow(SourceWatch& watch) {
  ChangeBatcher batcher(local_, /*load_version=*/0);
  MonotonicTime checked = MonotonicNow();
  bool behind = false;
  while (!HasTakenOver(local_.phase())) {
    CAIRN_RETURN_IF_ERROR(local_.CheckLeads());
    if (local_.phase() == FollowPhase::kLoading) return errors::FollowConflict();
    CAIRN_ASSIGN_OR_RETURN(const pb::WatchResponse response, watch.Next());
    if (!response.events().empty()) {
      CAIRN_RETURN_IF_ERROR(batcher.AddEvents(response));
      if (!batcher.awaits_fragment()) CAIRN_RETURN_IF_ERROR(batcher.Flush(batcher.complete()));
      checked = MonotonicNow();
      behind = false;
      stalls_ = 0;
      continue;
    }
    CAIRN_RETURN_IF_ERROR(batcher.Drain());
    // The member may hang or be partitioned. Or it scans a long history, so the timeout grows.
    if (MonotonicNow() - checked < absl::Milliseconds(behind ? 1000 << std::min(stalls_, 6) : 500)) continue;
    if (behind) {
      ++stalls_;
      return absl::UnavailableError("the watch on etcd does not deliver its changes");
    }
    CAIRN_ASSIGN_OR_RETURN(const Revision current, CheckedSourceRevision());
    behind = current > batcher.proposed();
    checked = MonotonicNow();
  }
  return absl::OkStatus();
}

absl::Status ChangeFeed::Reload(const absl::Status& cause) {
  CAIRN_RETURN_IF_ERROR(local_.Barrier());
  CAIRN_RETURN_IF_ERROR(local_.CheckLeads());
  const std::string why = IsError(cause, client::ServerError::kCompacted)
                              ? "etcd has compacted past this cluster's revision"
                              : "the watch on etcd cannot continue";
  LogWarning(why + "; loading a snapshot again",
             {{"revision", fmt::to_string(local_.revision())}, {"reason", DescribeError(cause)}});
  FollowState state = local_.state();
  if (state.phase > FollowPhase::kFollowing) state.failure = why;
  return local_.Enter(FollowPhase::kLoading, state);
}

}  // namespace cairn::kv::etcd::takeover
