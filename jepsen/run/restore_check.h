#pragma once

#include <memory>
#include <string>
#include <vector>

#include "jepsen/cluster/cairnctl.h"
#include "jepsen/cluster/cluster.h"
#include "jepsen/run/options.h"
#include "jepsen/workload/workload.h"
#include "raft/thread/thread.h"

namespace cairn::jepsen {

// Restores snapshots, backups and the archive of a run into a cluster of one, and checks its keys. Main
// thread only.
class RestoreCheck {
 public:
  using State = kv::client::pb::RangeResponse;

  // `serializable` is the recorder of that workload, or null. It gets each restored file as a read, whose
  // content and age the checkers then compare with the history.
  RestoreCheck(TortureCluster& cluster, Recorder* serializable)
      : cluster_(cluster), serializable_(serializable) {}

  // Restores the revision of `expected`.
  absl::Status CheckArchive(const State& expected);
  absl::Status CheckSnapshot(const SavedSnapshot& snapshot);
  // Checks each scheduled backup in `directory`.
  absl::Status CheckBackups(const std::string& directory);

  std::size_t files() const { return files_; }                        // The snapshots and backups checked.
  [[nodiscard]] std::size_t revisions() const { return revisions_; }  // Those restored from the archive.

 private:
  // Runs `snapshot restore` with `arguments`, which must yield `revision`. Returns all keys.
  absl::StatusOr<State> Restore(const std::vector<std::string>& arguments, std::int64_t revision);

  TortureCluster& cluster_;
  Recorder* const serializable_;
  std::unique_ptr<TortureCluster> restored_;  // Created on first use.
  std::size_t files_ = 0;
  std::size_t revisions_ = 0;
};

// Reads all keys at random moments of a run, and compares restores from the archive with them. It cannot read
// them afterwards, because workloads compact. Main thread only.
class ArchiveCheck {
 public:
  ArchiveCheck(TortureCluster& cluster, const RunOptions& options) : cluster_(cluster), options_(options) {}

  // Waits for the first base backup, and starts sampling.
  absl::Status Start();
  // Returns a summary. REQUIRES: the faults are healed and the workloads stopped.
  absl::StatusOr<std::string> Finish(RestoreCheck& restore_check);

 private:
  using State = kv::client::pb::RangeResponse;
  struct Span {
    std::int64_t first = 0;
    std::int64_t last = 0;
  };

  void Sample(const std::stop_token& stop);
  std::vector<std::string> WithArchive(std::vector<std::string> arguments) const;
  absl::StatusOr<std::vector<Span>> AwaitArchived(std::int64_t revision);
  absl::StatusOr<std::vector<Span>> ReadSpans() const;
  absl::Status CheckGaps(const std::vector<Span>& spans);

  TortureCluster& cluster_;
  const RunOptions& options_;
  std::int64_t first_revision_ = 0;
  std::vector<State> samples_;  // In random order. The thread owns them while it runs.
  Thread thread_;
};

}  // namespace cairn::jepsen
