#pragma once

#include <absl/container/btree_set.h>
#include <absl/functional/function_ref.h>

#include <cstddef>
#include <optional>
#include <vector>

#include "kv/lease/lease_table.h"

namespace cairn::kv {

// Chooses the leases of one leader's expiry entries, without searching past those that have to wait.
//
// Leases expire in passes, normally by deadline. A large pass is ordered by ID, so that an entry's rows are
// adjacent in the store. Not thread-safe.
class ExpiryQueue {
 public:
  // The size of a pass that is ordered by ID, in entries. The maximum bounds how many later leases can
  // overtake one.
  static constexpr std::size_t kMinPassEntries = 16;
  static constexpr std::size_t kMaxPassEntries = 128;

  // For an overdue lease: the time until which it has to wait, or nullopt if it expires now.
  using Hold = absl::FunctionRef<std::optional<ClusterTime>(LeaseId, const GrantedLease&)>;

  // Returns up to `per_entry` leases that are due by `time`, and the same ones again until they are removed
  // or renewed. REQUIRES: `time` never decreases, and all later changes of `leases` set deadlines after it.
  std::vector<LeaseId> Next(const LeaseTable& leases, ClusterTime time, std::size_t per_entry, Hold hold);

 private:
  void BeginPass(const LeaseTable& leases, ClusterTime time, std::size_t per_entry);

  std::optional<LeaseTable::Position> taken_;  // The leases up to here are in `pass_` or `held_`.
  std::vector<LeaseId> pass_;                  // The next one is last.
  absl::btree_set<LeaseTable::Position> held_;
};

}  // namespace cairn::kv
