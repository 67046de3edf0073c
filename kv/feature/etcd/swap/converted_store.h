#pragma once

#include <absl/status/statusor.h>

#include <string>

#include "kv/apply/database.h"
#include "kv/config/settings.h"
#include "kv/feature/etcd/swap/inspect.h"

namespace cairn::kv::etcd::swap {

// A store in `directory` that comes from etcd's files. Each call opens and closes it, and is durable on OK.
// One thread; the store must not be open elsewhere.
struct ConvertedStore {
  // The entries that follow a database.
  struct Tail {
    const Members& members;  // After the last.
    std::uint64_t last_term = 0;
    std::uint64_t last_index = 0;
    absl::FunctionRef<absl::Status(EtcdLog::Visit)> scan;
  };

  // Imports `source` and replays `tail`. REQUIRES: there is no store.
  absl::StatusOr<v1::DataSummary> Build(Snapshot& source, const Tail& tail, const Settings& settings,
                                        const Progress& progress) const;

  // FailedPrecondition: it does not come from etcd's files.
  [[nodiscard]] absl::StatusOr<v1::StoreOrigin> ReadOrigin() const;
  [[nodiscard]] absl::Status WriteOrigin(const v1::StoreOrigin& origin) const;
  [[nodiscard]] absl::StatusOr<raft::EntryId> ReadApplied() const;
  [[nodiscard]] absl::Status WriteApplied(const raft::EntryId& applied) const;

  std::string directory;
  const DatabaseOptions& options;
};

}  // namespace cairn::kv::etcd::swap
