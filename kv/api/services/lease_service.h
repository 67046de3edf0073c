#pragma once

#include "kv/api/rpc/unary_call.h"
#include "kv/model/revision.h"

namespace cairn::kv::api {

Task ServeLeaseGrant(UnaryCall& call);
Task ServeLeaseRevoke(UnaryCall& call);
Task ServeLeaseTimeToLive(UnaryCall& call);
Task ServeLeaseLeases(UnaryCall& call);

// An id for a lease whose client leaves the choice to us: positive. Thread-safe.
LeaseId RandomLeaseId();

}  // namespace cairn::kv::api
