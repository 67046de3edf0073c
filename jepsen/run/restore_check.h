#pragma once

#include <memory>
#include <string>
#include <vector>

#include "jepsen/cluster/cairnctl.h"
#include "jepsen/workload/recorder.h"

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

  std::size_t files() const { return files_; }  // The snapshots and backups checked.

 private:
  // Runs `snapshot restore` with `arguments`, which must yield `revision`. Returns all keys.
  absl::StatusOr<State> Restore(const std::vector<std::string>& arguments, std::int64_t revision);

  TortureCluster& cluster_;
  Recorder* const serializable_;
  std::unique_ptr<TortureCluster> restored_;  // Created on first use.
  std::size_t files_ = 0;
};

}  // namespace cairn::jepsen
