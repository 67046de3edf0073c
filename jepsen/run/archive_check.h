#pragma once

#include <thread>
#include <vector>

#include "jepsen/cluster/cluster.h"
#include "jepsen/run/options.h"
#include "jepsen/run/restore_check.h"

namespace cairn::jepsen {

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
  std::jthread thread_;
};

}  // namespace cairn::jepsen
