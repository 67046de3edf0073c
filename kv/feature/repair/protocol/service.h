#pragma once

#include <absl/functional/any_invocable.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>

#include "kv/apply/database.h"
#include "kv/feature/repair/protocol/procedure.h"
#include "kv/model/member_health.h"
#include "raft/lineage/lineage.h"
#include "raft/replica/group.h"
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

// Serves the requests of members that repair themselves. One thread, which blocks on the disk.
// Destroy it before the database, and after the group has stopped.
class Service {
 public:
  using Done = absl::AnyInvocable<void(Response)>;  // Called once, on any thread.
  using EntriesDone = absl::AnyInvocable<void(std::vector<raft::Entry>)>;
  struct Dependencies {
    raft::ClusterId cluster;
    raft::NodeId self;
    raft::Group& group;
    KvDatabase& database;
    const CorruptionState& corruption_state;
    // For a member that has not published its incarnation yet.
    std::function<std::optional<raft::Incarnation>(raft::NodeId)> seen_incarnation;
    std::function<void(raft::Index from, std::size_t max_bytes, EntriesDone)> read_committed;
    std::size_t chunk_bytes = kChunkBytes;
    raft::LineageTracker* lineage = nullptr;
  };

  explicit Service(Dependencies dependencies) : deps_(std::move(dependencies)) {}

  void Serve(const v1::RepairRequest& request, Done done);
  // Closes the snapshots that were not used since the previous call.
  void CloseIdleSnapshots() { snapshots_.CloseIdle(); }

 private:
  [[nodiscard]] absl::Status CheckCaller(const v1::RepairRequest& request) const;
  [[nodiscard]] v1::RepairResponse NewResponse() const;
  [[nodiscard]] v1::RepairResponse DescribeState() const;
  void Fence(std::uint64_t member, Done done);
  void Digest(raft::Index index, Done done);
  void Entries(raft::Index from, Done done);

  const Dependencies deps_;
  OpenSnapshots snapshots_{deps_.self, deps_.chunk_bytes};
};

}  // namespace cairn::kv::repair
