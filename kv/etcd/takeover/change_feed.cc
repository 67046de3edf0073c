#include "kv/etcd/takeover/change_feed.h"

#include <fmt/format.h>

#include <algorithm>

#include "kv/etcd/format/restore_file.h"
#include "kv/etcd/takeover/lease_mirror.h"
#include "kv/etcd/takeover/snapshot_keys.h"
#include "kv/etcd/takeover/source_snapshot.h"
#include "kv/model/errors.h"
#include "kv/model/monotonic_time.h"
#include "kv/telemetry/log/log.h"
#include "raft/log/entropy.h"

namespace cairn::kv::etcd::takeover {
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
  absl::Time checked = MonotonicNow();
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
  const std::string why = IsError(cause, errors::Compacted())
                              ? "etcd has compacted past this cluster's revision"
                              : "the watch on etcd cannot continue";
  LogWarning(why + "; loading a snapshot again",
             {{"revision", fmt::to_string(local_.revision())}, {"reason", DescribeError(cause)}});
  FollowState state = local_.state();
  if (state.phase > FollowPhase::kFollowing) state.failure = why;
  return local_.Enter(FollowPhase::kLoading, state);
}

}  // namespace cairn::kv::etcd::takeover
