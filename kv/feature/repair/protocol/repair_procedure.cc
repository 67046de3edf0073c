#include "kv/feature/repair/protocol/repair_procedure.h"

#include <fmt/format.h>

#include <memory>

#include "kv/apply/database.h"
#include "kv/feature/repair/protocol/source_search.h"
#include "kv/store/generation.h"
#include "raft/base/checksum.h"
#include "raft/base/probe.h"
#include "raft/base/status.h"
#include "raft/log/format.h"
#include "raft/log/rebuild.h"

namespace cairn::kv::repair {
namespace {

// Brings an intact store up to the fence with the source's log entries, and closes it. Fails if the source
// has compacted them, or if the resulting digest is not the confirmed one.
class EntryFetch final : public Procedure {
 public:
  // `reached` is set on success.
  EntryFetch(RepairSource source, std::unique_ptr<KvDatabase> database, raft::EntryId& reached)
      : source_(std::move(source)), database_(std::move(database)), reached_(reached) {}

  absl::StatusOr<RepairCall> Step(std::span<const Response> responses) override;

 private:
  absl::Status Apply(const v1::RepairResponse& response);

  const RepairSource source_;
  const std::unique_ptr<KvDatabase> database_;
  raft::EntryId& reached_;
};

absl::StatusOr<raft::Entry> DecodeFetchedEntry(const v1::RepairResponse::Entry& encoded,
                                               raft::Index expected) {
  CAIRN_ASSIGN_OR_RETURN(raft::RecordHeader header, raft::DecodeRecordHeader(encoded.header()));
  header.entry.payload = Payload::FromString(encoded.payload());
  if (header.entry.id.index != expected || header.entry.payload.checksum() != header.payload_checksum) {
    return absl::DataLossError(fmt::format("entry {} was damaged in transit", expected));
  }
  return std::move(header.entry);
}

absl::StatusOr<RepairCall> EntryFetch::Step(std::span<const Response> responses) {
  for (const Response& response : responses) {
    CAIRN_RETURN_IF_ERROR(response.status());
    CAIRN_RETURN_IF_ERROR(Apply(*response));
  }
  const StateDigest own = database_->digest();
  if (own.index < source_.fence.index) {
    RepairCall call{.urls = {source_.url}};
    call.request.set_entries_from(Next(own.index).value());
    return call;
  }
  // Copies cannot show that this store is the wrong one. The member keeps it, and reports its digest later.
  if (own != source_.fence && !source_.relies_on_copies) {
    return absl::DataLossError("the store differs from that of the majority");
  }
  reached_ = database_->state_machine().recovered().last;
  CAIRN_RETURN_IF_ERROR(database_->Close());
  return RepairCall();
}

absl::Status EntryFetch::Apply(const v1::RepairResponse& response) {
  raft::Index next = Next(database_->digest().index);
  if (response.entries().empty())
    return absl::OutOfRangeError(fmt::format("the source has compacted entry {}", next));
  std::vector<raft::ApplyItem> items;
  for (const auto& encoded : response.entries()) {
    if (next > source_.fence.index) break;
    CAIRN_ASSIGN_OR_RETURN(items.emplace_back().entry, DecodeFetchedEntry(encoded, next));
    next = Next(next);
  }
  return database_->state_machine().Apply(items);
}

}  // namespace

absl::StatusOr<RepairCall> SnapshotFetch::Step(std::span<const Response> responses) {
  RepairCall call{.urls = {source_.url}};
  if (responses.empty()) {
    call.request.set_snapshot(true);
    return call;
  }
  CAIRN_RETURN_IF_ERROR(responses.front().status());
  CAIRN_RETURN_IF_ERROR(Receive(*responses.front()));
  const IncomingStore::Position next = incoming_->next();
  if (next.file == files_) {
    CAIRN_RETURN_IF_ERROR(Install());
    return RepairCall();
  }
  v1::RepairRequest::Chunk& chunk = *call.request.mutable_chunk();
  chunk.set_manifest_checksum(manifest_checksum_);
  chunk.set_file(next.file);
  chunk.set_offset(next.offset);
  return call;
}

absl::Status SnapshotFetch::Receive(const v1::RepairResponse& response) {
  if (response.data().empty() || Checksum(response.data()) != response.data_checksum()) {
    return absl::DataLossError("a part of the snapshot is missing or was damaged in transit");
  }
  received_bytes_ += response.data().size();
  if (incoming_ != nullptr) return incoming_->Write(incoming_->next(), response.data());
  CAIRN_ASSIGN_OR_RETURN(const ImageManifest manifest, ImageManifest::Decode(response.data()));
  CAIRN_ASSIGN_OR_RETURN(incoming_, store_directory_.Receive(manifest));
  manifest_checksum_ = response.data_checksum();
  for (const StoreImage::FileInfo& file : manifest.files) total_bytes_ += file.size;
  files_ = manifest.files.size();
  return absl::OkStatus();
}

absl::Status SnapshotFetch::Install() {
  CAIRN_ASSIGN_OR_RETURN(OpenedStore store, incoming_->Open());
  const std::function<void()> remove = store.remove;
  const absl::StatusOr<raft::EntryId> applied = Verify(std::move(store));
  if (!applied.ok()) {
    if (remove) remove();
    return Annotate(applied.status(), fmt::format("the snapshot of {}", source_.url));
  }
  reached_ = *applied;
  CAIRN_RETURN_IF_ERROR(store_directory_.MarkUnconfirmedCopy());
  return incoming_->MakeCurrent();
}

absl::StatusOr<raft::EntryId> SnapshotFetch::Verify(OpenedStore store) const {
  // The digest does not cover damage on the source's disk that it has not found yet.
  for (const std::string& table : store.kv->Tables()) {
    CAIRN_RETURN_IF_ERROR(store.kv->CheckTable(table));
  }
  CAIRN_ASSIGN_OR_RETURN(const auto generation, Generation::Open(std::move(store), options_, nullptr));
  const raft::EntryId applied = generation->state().applied;
  // A source that has restarted since the fence may not have replayed its log yet.
  if (applied.index < source_.fence.index) {
    return absl::UnavailableError(
        fmt::format("it ends at entry {}, before {}", applied.index, source_.fence.index));
  }
  return applied;
}

absl::StatusOr<RepairCall> RepairProcedure::Step(std::span<const Response> responses) {
  absl::StatusOr<RepairCall> call = fetch_ == nullptr ? BeginWithEntries() : fetch_->Step(responses);
  const bool transient = absl::IsUnavailable(call.status()) || absl::IsDeadlineExceeded(call.status());
  if (!call.ok() && !transient && snapshot_reason_.ok()) {
    CAIRN_PROBE("repair_needs_snapshot");
    snapshot_reason_ = call.status();
    fetch_ =
        std::make_unique<SnapshotFetch>(source_, target_.store_directory, target_.store_options, reached_);
    call = fetch_->Step({});
  }
  if (!call.ok() || !call->urls.empty()) return call;
  fetch_.reset();
  CAIRN_RETURN_IF_ERROR(raft::RebuildLog(target_.log, reached_));
  return call;
}

absl::StatusOr<RepairCall> RepairProcedure::BeginWithEntries() {
  if (!target_.open_store) return absl::DataLossError("the store is corrupt");
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<KvDatabase> database, target_.open_store());
  fetch_ = std::make_unique<EntryFetch>(source_, std::move(database), reached_);
  return fetch_->Step({});
}

}  // namespace cairn::kv::repair
