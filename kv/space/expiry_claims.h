#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/container/flat_hash_map.h>
#include <absl/functional/function_ref.h>
#include <absl/synchronization/mutex.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "kv/model/revision.h"
#include "kv/space/space_account.h"

namespace cairn::kv {

// Claims the space for deleting the keys of expiring leases (docs/internals/space.md). The leader asks within
// the replica's turns, which must not read the store. So on a tight disk a lease waits until Step() has found
// its price. Thread-safe.
class ExpiryClaims {
 public:
  // `account` outlives it and its claims.
  explicit ExpiryClaims(SpaceAccount& account) : account_(account) {}

  // The claim lasts until the pointer is released. Nullopt: ask again later.
  [[nodiscard]] std::optional<std::shared_ptr<void>> TryClaim(LeaseId id);

  // May stop counting at the budget.
  using Price = absl::FunctionRef<std::uint64_t(LeaseId id, std::uint64_t budget)>;
  // Call ten times a second. Returns the leases that it has found not to fit.
  std::vector<LeaseId> Step(std::chrono::steady_clock::time_point now, Price price);

 private:
  struct Priced {
    std::uint64_t bytes = 0;
    std::chrono::steady_clock::time_point at;
    std::shared_ptr<SpaceAccount::Claim> unconfirmed = {};
    bool is_awaited = false;  // TryClaim() has found it unconfirmed since the last Step().
  };

  SpaceAccount& account_;
  absl::Mutex mu_;
  // Empty until a price is found. Bounded by the number of leases.
  absl::flat_hash_map<LeaseId, std::optional<Priced>> prices_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::kv
