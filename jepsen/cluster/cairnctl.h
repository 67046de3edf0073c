#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "jepsen/cluster/cluster.h"

namespace cairn::jepsen {

// Runs cairnctl for a local cluster, and appends its output to cairnctl.log. Main thread only.
class Cairnctl {
 public:
  // For commands that need no server.
  explicit Cairnctl(const TortureCluster& cluster);
  // With `node` as the only endpoint.
  Cairnctl(TortureCluster& cluster, std::size_t node);

  // Returns the output. Any exit code but 0 is an error. REQUIRES: at least two arguments.
  absl::StatusOr<std::string> Run(const std::vector<std::string>& arguments) const;
  // Returns the output, whatever the exit code.
  absl::StatusOr<std::string> Output(const std::vector<std::string>& arguments) const;

 private:
  ProcessOptions With(const std::vector<std::string>& arguments) const;

  ProcessOptions process_;
};

// A snapshot or backup file, taken between `start` and `end`.
struct SavedSnapshot {
  std::string path;
  std::int64_t revision = 0;
  std::vector<std::string> flags = {};   // Those that cairnctl needs to read it.
  std::optional<std::size_t> node = {};  // The member that served it, if known.
  std::chrono::steady_clock::time_point start = {};
  std::chrono::steady_clock::time_point end = {};
  bool may_lack = true;  // False if it was saved without a warning that it may lack acknowledged writes.
  // All keys at `revision`, unless the member had compacted it or did not respond.
  std::optional<kv::client::pb::RangeResponse> state = {};
};

// Reads from the local state of `node`, or else linearizably. Revision 0 is the newest.
absl::StatusOr<kv::client::pb::RangeResponse> ReadAllKeys(TortureCluster& cluster, std::int64_t revision,
                                                          std::optional<std::size_t> node = {});

// The following run cairnctl. Main thread only.

// Replaces the member's previous snapshot. Unavailable if it gives none.
absl::StatusOr<SavedSnapshot> SaveSnapshot(TortureCluster& cluster, std::size_t node);
absl::StatusOr<SavedSnapshot> VerifySnapshot(const TortureCluster& cluster, const std::string& path,
                                             const std::vector<std::string>& flags = {});
// Replaces the data of all members by `snapshot restore ARGUMENTS`, and waits until they serve. REQUIRES:
// none runs.
absl::Status RestoreCluster(TortureCluster& cluster, const std::vector<std::string>& arguments);

}  // namespace cairn::jepsen
