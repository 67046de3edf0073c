#pragma once

#include "etcd/rpc.pb.h"
#include "kv/api/rpc/unary_call.h"

// etcdserverpb.Maintenance.
namespace cairn::kv::api {

void ServeAlarm(UnaryCall& call);
void ServeStatus(UnaryCall& call);      // Local; never waits.
void ServeDefragment(UnaryCall& call);  // Beside everything else; never needed, but to see room at once.
void ServeHash(UnaryCall& call);
void ServeHashKv(UnaryCall& call);
void ServeMoveLeader(UnaryCall& call);  // On the leader only.
void ServeDigest(UnaryCall& call);      // cairn.v1.Integrity. Local; never waits.

etcdserverpb::StatusResponse DescribeStatus(const Backend& backend);

}  // namespace cairn::kv::api
