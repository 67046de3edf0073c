#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "kv/model/progress.h"
#include "kv/store/ordered_kv.h"
#include "kv/store/range/sorted_runs.h"
#include "kv/store/schema/schema.h"

namespace cairn::kv::etcd {

// Builds the key index of an import, and finds the version that each change replaced. It sorts on disk,
// because a lookup for each change would get slower as the index grows. Call the methods in their order here.
// One thread.
class ImportIndex {
 public:
  struct Replaced {
    std::optional<RevisionId> id;  // The key's live version before the change.
    bool same_lease = false;
  };

  // Each of two sorts keeps `sort_bytes` in memory, and the rest in an unlinked file at the prefix `scratch`.
  ImportIndex(const std::string& scratch, std::size_t sort_bytes);

  absl::Status Add(std::string_view key, const VersionInfo& version);
  // Fills the column families `index` and `versions`, and visits the live keys.
  using VisitLive = absl::FunctionRef<absl::Status(std::string_view key, const VersionInfo& version)>;
  absl::Status Write(OrderedKv& kv, VisitLive visit, const Progress& progress);
  // REQUIRES: called once for each added version, in ascending order.
  absl::StatusOr<Replaced> TakeReplaced(RevisionId id);

 private:
  absl::Status WriteVersion(const SortKey& entry, BulkWrite& rows, VisitLive visit);

  std::unique_ptr<SortedRuns> by_key_;  // Each key's newest version first. Null once written.
  SortedRuns by_revision_;              // The changes that replaced a live version.
  std::uint64_t versions_ = 0;
  std::string last_row_;  // The LatestKey() of `last_`.
  VersionInfo last_;      // The version written last.
};

}  // namespace cairn::kv::etcd
