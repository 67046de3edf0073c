// etcdserverpb.Maintenance.
#pragma once

#include "etcd/rpc.pb.h"
#include "kv/api/rpc/unary_call.h"

namespace cairn::kv::api {

Task ServeAlarm(UnaryCall& call);
Task ServeStatus(UnaryCall& call);      // Local; never waits.
Task ServeDefragment(UnaryCall& call);  // Online; only frees space sooner.
Task ServeHash(UnaryCall& call);
Task ServeHashKv(UnaryCall& call);
Task ServeMoveLeader(UnaryCall& call);  // On the leader only.
Task ServeDigest(UnaryCall& call);      // cairn.v1.Integrity. Local; never waits.

etcdserverpb::StatusResponse DescribeStatus(const Backend& backend);

// etcdserverpb.Maintenance.Downgrade. Every target is rejected with etcd's error for an invalid version, so
// there is never a downgrade to cancel.
Task ServeDowngrade(UnaryCall& call);

}  // namespace cairn::kv::api
