#pragma once

#include "kv/api/rpc/unary_call.h"

namespace cairn::kv::api {

// etcdserverpb.Maintenance.Downgrade. Every target is rejected with etcd's error for an invalid version, so
// there is never a downgrade to cancel.
Task ServeDowngrade(UnaryCall& call);

}  // namespace cairn::kv::api
