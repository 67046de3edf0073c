#pragma once

#include "cairn/members.pb.h"
#include "etcd/rpc.pb.h"
#include "kv/api/rpc/unary_call.h"

// etcdserverpb.Cluster, and cairn.v1.Members for what it lacks.
namespace cairn::kv::api {

Task ServeMemberList(UnaryCall& call);

// On any member: the leader makes the change, and the answer waits until it is applied here.
Task ServeMemberAdd(UnaryCall& call);
Task ServeMemberRemove(UnaryCall& call);
Task ServeMemberUpdate(UnaryCall& call);
Task ServeMemberPromote(UnaryCall& call);
Task ServeMemberReplace(UnaryCall& call);

// From what this member knows now.
etcdserverpb::MemberListResponse ListMembers(const Backend& backend);

cairn::v1::VersionResponse DescribeVersion(const Backend& backend);
Task ServeVersion(UnaryCall& call);

}  // namespace cairn::kv::api
