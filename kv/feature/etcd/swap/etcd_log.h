#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <deque>
#include <memory>
#include <string_view>
#include <vector>

#include "cairn/conversion.pb.h"
#include "kv/feature/etcd/format/etcd_wal.h"

namespace cairn::kv::etcd::swap {

// The Raft state in etcd's write-ahead log, as etcd would recover it. Entries stay on disk. It does not
// change after Read(), so threads may share it. An entry's data is valid only during its visit.
class EtcdLog {
 public:
  struct Position {
    std::uint64_t term = 0;
    std::uint64_t index = 0;

    bool operator==(const Position&) const = default;
  };
  struct Entry {
    std::uint64_t index = 0;
    bool changes_members = false;
    std::string_view data;
  };
  using Visit = absl::FunctionRef<absl::Status(const Entry&)>;
  using Segments = std::vector<std::unique_ptr<recovery::BackupBytesInput>>;

  // `segments` are in order. Only the last may have a torn end. Snapshots from index `snapshot_limit` on are
  // ignored.
  static absl::StatusOr<EtcdLog> Read(Segments segments, std::uint64_t snapshot_limit = UINT64_MAX);

  [[nodiscard]] std::uint64_t cluster() const { return cluster_; }
  [[nodiscard]] std::uint64_t member() const { return member_; }
  [[nodiscard]] std::uint64_t term() const { return term_; }
  [[nodiscard]] std::uint64_t commit() const { return commit_; }
  [[nodiscard]] Position snapshot() const { return snapshot_; }  // The entries follow it.
  [[nodiscard]] Position last() const { return entries_.empty() ? snapshot_ : entries_.back().position; }

  // Below the snapshot's index if the files still hold the entries that led to it.
  [[nodiscard]] std::uint64_t readable_after() const { return snapshot_.index - covered_.size(); }

  // Starts after the snapshot at the earliest. Includes the entries that are not known to be committed.
  absl::Status ScanAfter(std::uint64_t index, Visit visit) const;
  // Visits the entries above `after`, up to `until`. Thread-safe. REQUIRES: the log has them.
  absl::Status Scan(std::uint64_t after, std::uint64_t until, Visit visit) const;

 private:
  struct Location {
    Position position;
    std::size_t segment = 0;
    std::uint64_t offset = 0;
    std::uint64_t length = 0;
  };

  absl::Status Add(std::size_t segment, const WalReader::Record& record);
  void KeepCovered(const Location& entry);
  void AdoptCommittedSnapshots();
  [[nodiscard]] absl::Status CheckComplete() const;

  Segments segments_;
  std::uint64_t cluster_ = 0;
  std::uint64_t member_ = 0;
  std::uint64_t term_ = 0;
  std::uint64_t commit_ = 0;
  std::uint64_t snapshot_limit_ = 0;
  Position snapshot_;
  std::vector<Location> pending_snapshots_;  // Above the commit index.
  std::deque<Location> entries_;             // Ascending.
  std::deque<Location> covered_;             // Invariant: consecutive, and empty or ending at `snapshot_`.
};

// Sends the end of etcd's log to a member that lacks it, in pages of bounded size. Any thread.

// Sets `compacted` if `log` does not reach back to the requested entry.
absl::StatusOr<v1::ComparisonResponse> ReadLogPage(const EtcdLog& log, const v1::ComparisonRequest& request);

using AskPeer = absl::FunctionRef<absl::StatusOr<v1::ComparisonResponse>(const v1::ComparisonRequest&)>;

// Visits the peer's entries above `after`, up to `last`. A membership change arrives as an empty entry.
absl::Status ScanPeerLog(AskPeer ask, std::uint64_t after, std::uint64_t last, EtcdLog::Visit visit);

}  // namespace cairn::kv::etcd::swap
