#pragma once

#include "kv/api/rpc/unary_call.h"

namespace cairn::kv::api {

// Raises the cluster version for good, or fails and names a member that has not confirmed its support.
Task RaiseClusterVersion(UnaryCall& call, ClusterVersion version);

}  // namespace cairn::kv::api
