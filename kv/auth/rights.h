#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/auth/state.h"
#include "kv/model/command.h"
#include "kv/model/range.h"
#include "kv/model/revision.h"
#include "proto/etcd/rpc_fwd.h"

namespace cairn::kv::auth {

// A role has one of these rights if it has a permission for exactly this key. A range that covers the key
// does not count, so no role for data has the right, and it needs no state that etcd or earlier releases
// lack.
inline constexpr std::string_view kBackupRight = "cairn:right:backup";
inline constexpr std::string_view kOnCallRight = "cairn:right:on-call";

// Checks the permissions of one principal in one auth state, which must outlive this object. The API and the
// applier share these rules. Not thread-safe.
class Rights {
 public:
  // Unrestricted while auth is disabled. Otherwise an error unless the principal is a current user.
  static absl::StatusOr<Rights> Of(const State& state, const Principal& principal);

  [[nodiscard]] bool unrestricted() const { return unrestricted_; }
  [[nodiscard]] const User* user() const { return user_; }  // Can be null only while auth is disabled.

  [[nodiscard]] bool Has(std::string_view right) const;
  [[nodiscard]] bool Allows(Access access, const KeyRange& range) const;
  [[nodiscard]] bool Allows(Access access, std::string_view key, std::string_view range_end = {}) const;
  [[nodiscard]] bool Allows(const etcdserverpb::RangeRequest& request) const;
  [[nodiscard]] bool Allows(const etcdserverpb::DeleteRangeRequest& request) const;
  [[nodiscard]] bool AllowsPut(std::string_view key, bool prev_kv) const;
  // Covers the compares and both branches at every depth. Appends the leases that its puts name to `leases`.
  [[nodiscard]] bool Allows(const etcdserverpb::TxnRequest& request, std::vector<LeaseId>& leases) const;

  // Returns `from` if it is in the set. Otherwise a greater key that is not above the set's next one, so that
  // the store need not pass all tombstones. Nullopt only if there is no next one.
  using Seek = absl::FunctionRef<absl::StatusOr<std::optional<std::string>>(std::string_view from)>;
  // Whether every key of a set is allowed. Seeks once per permitted interval, however large the set is.
  [[nodiscard]] absl::StatusOr<bool> AllowsAll(Access access, Seek seek) const;

 private:
  Rights(const State& state, const User* user, bool unrestricted)
      : state_(&state), user_(user), unrestricted_(unrestricted) {}
  // The smallest key at or above `from` that is not allowed; nothing if there is none.
  [[nodiscard]] std::optional<std::string_view> FirstDenied(Access access, std::string_view from) const;
  [[nodiscard]] std::optional<std::string_view> FirstOutside(Access access, std::string_view from) const;
  // Counts a look-up in one role. Returns whether `merged_` can be used instead.
  [[nodiscard]] bool MaybeMergeRoles() const;

  const State* state_;
  const User* user_;
  bool unrestricted_;
  mutable std::size_t lookups_ = 0;
  mutable std::size_t merge_after_ = 0;  // Look-ups; set once the cache has been tried.
  mutable std::shared_ptr<const MergedRoles> merged_;
};

}  // namespace cairn::kv::auth
