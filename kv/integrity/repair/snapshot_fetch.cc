#include "kv/integrity/repair/snapshot_fetch.h"

#include <fmt/format.h>

#include "kv/store/generation.h"
#include "raft/base/checksum.h"
#include "raft/base/status.h"

namespace cairn::kv::repair {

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

}  // namespace cairn::kv::repair
