#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <limits>

#include "proto/etcd/rpc_fwd.h"

// Request checks that need no state. The API runs them before proposing, to keep bad requests out of the log.
// The applier repeats them, because another version may have written the log.
namespace cairn::kv {

// Used at apply time: the limit is a flag of the proposing member and is not replicated.
inline constexpr std::int64_t kAnyNumberOfOps = std::numeric_limits<std::int64_t>::max();

// etcd's limit.
inline constexpr std::int64_t kMaxLeaseTtlSeconds = 9'000'000'000;

absl::Status CheckRange(const etcdserverpb::RangeRequest& request);
absl::Status CheckPut(const etcdserverpb::PutRequest& request);
absl::Status CheckDeleteRange(const etcdserverpb::DeleteRangeRequest& request);
absl::Status CheckCompact(const etcdserverpb::CompactionRequest& request);

// Checks both branches and nested transactions. `max_txn_ops` bounds a transaction's longest list; a nested
// transaction gets the remainder of its parent's budget.
absl::Status CheckTxn(const etcdserverpb::TxnRequest& request, std::int64_t max_txn_ops);

// Whether all operations of both branches are ranges, so that the transaction need not be proposed.
bool IsReadOnly(const etcdserverpb::TxnRequest& request);
// Whether the transaction has only serializable ranges, and at least one.
bool IsSerializable(const etcdserverpb::TxnRequest& request);

}  // namespace cairn::kv
