#pragma once

#include <absl/functional/function_ref.h>

#include <memory>
#include <optional>
#include <utility>

#include "cairn/diagnosis.pb.h"
#include "kv/apply/database.h"
#include "kv/apply/divergence_detector.h"
#include "kv/config/settings.h"
#include "kv/datadir/data_directory.h"
#include "kv/datadir/identity.h"
#include "kv/datadir/seen_peers.h"
#include "kv/integrity/scrub.h"
#include "kv/model/member_health.h"
#include "kv/space/disk_monitor.h"
#include "kv/space/expiry_claims.h"
#include "kv/store/response/response_memory.h"
#include "raft/lineage/lineage.h"
#include "raft/log/posix_disk.h"
#include "raft/log/segmented_log.h"
#include "raft/replica/restart.h"
#include "raft/transport/peer_url.h"

namespace cairn::kv::node {

// A member's data directory, store and Raft log: opens and recovers them, and records their corruption.
// Not thread-safe, except for the accessors and Defragment(). The settings must outlive it.
class NodeStorage {
 public:
  NodeStorage(const Settings& settings, std::size_t response_bytes_in_flight)
      : settings_(settings),
        bootstrap_(MakeBootstrap(settings)),
        response_memory_(response_bytes_in_flight) {}

  // Call these four in order. A joining member uses `credentials` to fetch its identity from the cluster.
  absl::Status OpenDirectory(const raft::TlsCredentialsFor& credentials,
                             const std::optional<AdmittedMember>& admission);
  absl::Status OpenStore(DatabaseOptions options);
  absl::StatusOr<raft::LogContents> OpenLog(std::uint64_t segment_bytes);
  // Until this returns, the store is as old as its last flush.
  absl::StatusOr<raft::RestoredState> Replay(raft::LogContents contents);
  std::unique_ptr<raft::SegmentedLog> TakeLog() { return std::move(log_); }

  // Steps the disk monitor and the space account. Returns whether a disk is low.
  bool MeasureSpace();
  // Why the last snapshot that was offered did not fit; empty if it did.
  [[nodiscard]] std::string rejected_snapshot() const;
  void StartScrub();
  void StopScrub() { scrub_.reset(); }
  // Calls `before_rewrite` once the compacted history is removed.
  absl::Status Defragment(absl::FunctionRef<void()> before_rewrite);
  // Closes the files, without a flush, and unlocks the directory. REQUIRES: nothing uses them.
  void Release();

  [[nodiscard]] bool has_database() const { return database_ != nullptr; }
  [[nodiscard]] KvDatabase& database() const { return *database_; }
  [[nodiscard]] DataDirectory& directory() const { return *directory_; }
  [[nodiscard]] const DirectoryOwner& identity() const { return directory_->identity(); }
  [[nodiscard]] DiskMonitor& disk_monitor() const { return *disk_monitor_; }
  [[nodiscard]] SpaceAccount& space_account() const { return *space_account_; }
  [[nodiscard]] ExpiryClaims& expiry_claims() const { return *expiry_claims_; }
  [[nodiscard]] SeenPeers& seen_peers() const { return *seen_peers_; }
  [[nodiscard]] raft::LineageTracker& lineage() const { return *lineage_; }  // After Replay().
  [[nodiscard]] DivergenceDetector& divergence_detector() const { return *divergence_detector_; }
  [[nodiscard]] ResponseMemory& response_memory() { return response_memory_; }
  [[nodiscard]] CorruptionState& corruption_state() { return corruption_state_; }
  [[nodiscard]] const CorruptionState& corruption_state() const { return corruption_state_; }

 private:
  [[nodiscard]] bool AwaitsSnapshot() ABSL_LOCKS_EXCLUDED(mu_);

  const Settings& settings_;
  Bootstrap bootstrap_;  // From the flags, or from the cluster that this member joins.

  std::unique_ptr<DataDirectory> directory_;
  std::unique_ptr<DiskMonitor> disk_monitor_;
  std::unique_ptr<SpaceAccount> space_account_;
  std::unique_ptr<ExpiryClaims> expiry_claims_;
  std::uint64_t table_bytes_ = 0;  // The size of a large table of the store.
  std::uint64_t kept_for_rewrites_ = 0;
  mutable absl::Mutex mu_;
  std::string rejected_snapshot_ ABSL_GUARDED_BY(mu_);
  std::chrono::steady_clock::time_point rejected_at_ ABSL_GUARDED_BY(mu_);
  Revision measured_revision_ ABSL_GUARDED_BY(mu_) = {};
  std::chrono::steady_clock::time_point advanced_at_ ABSL_GUARDED_BY(mu_);  // When that last changed.
  std::unique_ptr<SeenPeers> seen_peers_;
  ResponseMemory response_memory_;
  CorruptionState corruption_state_;
  std::unique_ptr<DivergenceDetector> divergence_detector_;
  std::unique_ptr<KvDatabase> database_;
  std::unique_ptr<raft::PosixDisk> log_disk_;
  std::unique_ptr<raft::SegmentedLog> log_;  // Null after TakeLog().
  std::unique_ptr<raft::LineageTracker> lineage_;
  std::unique_ptr<Scrub> scrub_;
};

// Adds the directories, the known incarnations and the free-space threshold to a diagnosis report.
void DescribeStorage(const NodeStorage& storage, cairn::v1::MemberDetails& details);

// Adds where the process runs, so that `doctor` can give commands that work there.
void DescribePlatform(cairn::v1::MemberDetails& details);

}  // namespace cairn::kv::node
