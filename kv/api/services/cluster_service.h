#pragma once

#include "cairn/members.pb.h"
#include "etcd/rpc.pb.h"
#include "kv/api/rpc/unary_call.h"

// etcdserverpb.Cluster and its extension, cairn.v1.Members.
namespace cairn::kv::api {

Task ServeMemberList(UnaryCall& call);

// Any member accepts these. The leader makes the change, and the response waits until it is applied here.
Task ServeMemberAdd(UnaryCall& call);
Task ServeMemberRemove(UnaryCall& call);
Task ServeMemberUpdate(UnaryCall& call);
Task ServeMemberPromote(UnaryCall& call);
Task ServeMemberReplace(UnaryCall& call);
Task ServeResize(UnaryCall& call);

// These functions read local state.
etcdserverpb::MemberListResponse ListMembers(const Backend& backend);

cairn::v1::VersionResponse DescribeVersion(const Backend& backend);
Task ServeVersion(UnaryCall& call);

}  // namespace cairn::kv::api
