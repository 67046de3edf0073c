#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "jepsen/cluster/cluster.h"

namespace cairn::jepsen {

// A snapshot or backup file, taken between `start` and `end`.
struct SavedSnapshot {
  std::string path;
  std::int64_t revision = 0;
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
absl::StatusOr<SavedSnapshot> VerifySnapshot(const TortureCluster& cluster, const std::string& path);
// Replaces the data of all members by `snapshot restore ARGUMENTS`, and waits until they serve. REQUIRES:
// none runs.
absl::Status RestoreCluster(TortureCluster& cluster, const std::vector<std::string>& arguments);

}  // namespace cairn::jepsen
