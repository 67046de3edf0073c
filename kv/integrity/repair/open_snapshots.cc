#include "kv/integrity/repair/open_snapshots.h"

#include <utility>

#include "raft/base/checksum.h"
#include "raft/base/status.h"

namespace cairn::kv::repair {

Response OpenSnapshots::Serve(const v1::RepairRequest& request, raft::StateMachine& machine) {
  v1::RepairResponse response;
  CAIRN_ASSIGN_OR_RETURN(*response.mutable_data(), request.has_chunk()
                                                       ? Read(request.member(), request.chunk())
                                                       : Open(request.member(), machine));
  response.mutable_header()->set_member_id(self_.value());
  response.set_data_checksum(Checksum(response.data()));
  return response;
}

absl::StatusOr<std::string> OpenSnapshots::Open(std::uint64_t member, raft::StateMachine& machine) {
  snapshots_.erase(member);
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<raft::SnapshotSource> source, machine.OpenSnapshot());
  snapshots_[member].source = std::move(source);
  return snapshots_[member].source->manifest();
}

absl::StatusOr<std::string> OpenSnapshots::Read(std::uint64_t member, const v1::RepairRequest::Chunk& chunk) {
  const auto open = snapshots_.find(member);
  if (open == snapshots_.end() || Checksum(open->second.source->manifest()) != chunk.manifest_checksum()) {
    return absl::AbortedError("the snapshot is no longer open");
  }
  open->second.used = true;
  std::string data;
  CAIRN_RETURN_IF_ERROR(open->second.source->Read(chunk.file(), chunk.offset(), chunk_bytes_, data));
  return data;
}

void OpenSnapshots::CloseIdle() {
  std::erase_if(snapshots_, [](const auto& open) { return !open.second.used; });
  for (auto& [member, snapshot] : snapshots_) snapshot.used = false;
}

}  // namespace cairn::kv::repair
