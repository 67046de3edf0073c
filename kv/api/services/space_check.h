#pragma once

#include <cstdint>

#include "etcd/rpc.pb.h"
#include "kv/api/rpc/unary_call.h"

namespace cairn::kv::api {

// Whether there is no room for a request of this cost (kv/apply/space_cost.h). Then the call is refused, or
// will be when the alarm that this raises is on. A request that is too large to be proposed is refused as
// that, and raises no alarm; neither does a write that the applier will deny.
Task CheckSpace(UnaryCall& call, std::uint64_t cost);
Task CheckSpace(UnaryCall& call, const etcdserverpb::PutRequest& put);
Task CheckSpace(UnaryCall& call, const etcdserverpb::TxnRequest& txn);

// For a request in a session, which may have been made before: only applying it tells. If there is no room
// for it, the alarm is proposed before it, and refuses it unless it is an old one.
void RaiseIfFull(const Backend& backend, const Caller& caller, const etcdserverpb::RequestOp& op);

// The quota as clients are told. Without one it is what the store could grow to on this disk: whoever warns
// of a quota that is nearly used up then warns of a disk that is nearly full.
std::int64_t QuotaToShow(const Backend& backend);

}  // namespace cairn::kv::api
