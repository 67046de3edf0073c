#pragma once

#include <cstdint>

#include "etcd/rpc.pb.h"
#include "kv/api/rpc/unary_call.h"

// Rejects a write that a prefix quota does not admit before it is proposed, so that a full tenant's retries
// take no space in the log. Every doubtful write is left to the applier, which enforces the quotas.
namespace cairn::kv::api {

// Whether a write of this cost (kv/apply/space_cost.h) is worth the search for its quota: it is large, or
// follows a rejection on this poller. Never in a session, where only the applier recognizes a retry.
[[nodiscard]] bool ShouldPrecheck(const UnaryCall& call, std::uint64_t cost);
void NoteWriteResult(const absl::Status& result);  // On the poller, for ShouldPrecheck().

// Fails with "no space" only if the applier would have at some moment during the call. A write that may not
// fit waits for a read barrier, and fails if that does.
Task PrecheckPrefixQuotas(UnaryCall& call, const etcdserverpb::PutRequest& put);
Task PrecheckPrefixQuotas(UnaryCall& call, const etcdserverpb::TxnRequest& txn);

// Rejects a grant for a tenant that has far more leases than keys. No applier repeats this check.
absl::Status CheckTenantLeases(UnaryCall& call);

}  // namespace cairn::kv::api
