#pragma once

#include <cstdint>
#include <map>
#include <memory>

#include "kv/integrity/repair/procedure.h"
#include "raft/replica/ports.h"

namespace cairn::kv::repair {

inline constexpr std::size_t kChunkBytes = 2 << 20;

// The serving side of SnapshotFetch: one open snapshot per calling member. Not thread-safe.
class OpenSnapshots {
 public:
  OpenSnapshots(raft::NodeId self, std::size_t chunk_bytes) : self_(self), chunk_bytes_(chunk_bytes) {}

  // Serves a `snapshot` or `chunk` request. `machine` must outlive this object.
  Response Serve(const v1::RepairRequest& request, raft::StateMachine& machine);
  // Closes the snapshots that were not used since the previous call.
  void CloseIdle();

 private:
  struct Snapshot {
    std::unique_ptr<raft::SnapshotSource> source;
    bool used = true;
  };

  absl::StatusOr<std::string> Open(std::uint64_t member, raft::StateMachine& machine);
  absl::StatusOr<std::string> Read(std::uint64_t member, const v1::RepairRequest::Chunk& chunk);

  const raft::NodeId self_;
  const std::size_t chunk_bytes_;
  std::map<std::uint64_t, Snapshot> snapshots_;  // By member.
};

}  // namespace cairn::kv::repair
