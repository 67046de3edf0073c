#pragma once

#include "kv/api/rpc/unary_call.h"
#include "kv/model/revision.h"

namespace cairn::kv::api {

void ServeLeaseGrant(UnaryCall& call);
void ServeLeaseRevoke(UnaryCall& call);
void ServeLeaseTimeToLive(UnaryCall& call);
void ServeLeaseLeases(UnaryCall& call);

// An id for a lease whose client leaves the choice to us: positive. Thread-safe.
LeaseId RandomLeaseId();

}  // namespace cairn::kv::api
