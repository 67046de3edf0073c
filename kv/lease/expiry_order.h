#pragma once

#include <cstddef>
#include <vector>

#include "kv/lease/lease_table.h"

namespace cairn::kv {

// Chooses the leases of each expiry entry: normally by deadline. A large backlog expires in passes, each of
// which takes the earliest leases and orders them by ID, so that an entry's rows are adjacent in the store.
class ExpiryOrder {
 public:
  // The size of a pass, in entries. The maximum bounds how many later leases can overtake one.
  static constexpr std::size_t kMinPassEntries = 16;
  static constexpr std::size_t kMaxPassEntries = 128;

  explicit ExpiryOrder(std::size_t per_entry) : per_entry_(per_entry) {}

  // Returns leases that are due by `time`, and the same ones again until they are removed or renewed.
  std::vector<LeaseId> Next(const LeaseTable& leases, ClusterTime time);

 private:
  std::vector<LeaseId> NextInPass(const LeaseTable& leases, ClusterTime time);

  const std::size_t per_entry_;
  std::vector<LeaseId> pass_;  // Descending.
};

}  // namespace cairn::kv
