#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <string_view>

namespace cairn::kv::etcd::swap {

// What an etcd release checks before it applies a transaction. Each level includes the earlier ones.
enum class TxnChecks : std::uint8_t {
  kTopLevel,     // Permissions for the keys outside nested transactions.
  kNested,       // Permissions inside them.
  kPutOptions,   // Permissions for a put's lease and previous value.
  kNestedSpace,  // NOSPACE for nested puts.
};

// The levels of the releases that may have written a log.
struct PossibleChecks {
  TxnChecks least = TxnChecks::kTopLevel;
  TxnChecks most = TxnChecks::kNestedSpace;
};

// `release` is from --previous-etcd-version, and `storage_version` from etcd's database. Both may be empty. A
// pure function. InvalidArgument for an unknown release.
absl::StatusOr<PossibleChecks> ChecksOfRelease(std::string_view release, std::string_view storage_version);

}  // namespace cairn::kv::etcd::swap
