#include "kv/etcd/takeover/change_batcher.h"

#include "kv/etcd/takeover/snapshot_keys.h"
#include "kv/model/errors.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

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

}  // namespace cairn::kv::etcd::takeover
