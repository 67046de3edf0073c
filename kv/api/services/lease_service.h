#pragma once

#include "kv/api/rpc/unary_call.h"
#include "kv/model/revision.h"

// The unary methods of etcdserverpb.Lease.
namespace cairn::kv::api {

Task ServeLeaseGrant(UnaryCall& call);
Task ServeLeaseRevoke(UnaryCall& call);
Task ServeLeaseTimeToLive(UnaryCall& call);
Task ServeLeaseLeases(UnaryCall& call);

// A random positive ID, for a grant that names none. Thread-safe.
LeaseId RandomLeaseId();

}  // namespace cairn::kv::api
