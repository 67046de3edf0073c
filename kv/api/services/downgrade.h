#pragma once

#include "kv/api/rpc/unary_call.h"

namespace cairn::kv::api {

// etcdserverpb.Maintenance.Downgrade. There is no older version of cairn that could take part in a cluster,
// so every target is refused, as etcd refuses one that is not its own minor version less one; and there is
// never a job to cancel.
Task ServeDowngrade(UnaryCall& call);

}  // namespace cairn::kv::api
