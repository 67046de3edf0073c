#pragma once

#include <cstdint>

#include "etcd/rpc.pb.h"
#include "kv/api/rpc/unary_call.h"

namespace cairn::kv::api {

// Fails with "no space" if a request of this cost (kv/apply/space_cost.h) does not fit, after raising NOSPACE
// if it exceeds the quota. A request too large to propose fails as such and raises no alarm; neither does a
// write that the applier will deny. May wait for disk space that other requests have claimed.
Task CheckSpace(UnaryCall& call, std::uint64_t cost);
Task CheckSpace(UnaryCall& call, const etcdserverpb::PutRequest& put);
Task CheckSpace(UnaryCall& call, const etcdserverpb::TxnRequest& txn);
Task CheckSpace(UnaryCall& call, const etcdserverpb::DeleteRangeRequest& deletion);
Task CheckSpace(UnaryCall& call, const etcdserverpb::LeaseRevokeRequest& revocation);

// For a request in a session, which only the applier can recognize as a retry. If it does not fit, proposes
// the alarm ahead of it; the applier then rejects it unless it is a retry.
void RaiseIfFull(const Backend& backend, const CallerIdentity& caller, const etcdserverpb::RequestOp& op);

// The quota reported to clients. Without one, the size that the store could reach on this disk, so that quota
// alerts warn of a full disk.
std::int64_t ReportedQuota(const Backend& backend);

}  // namespace cairn::kv::api
