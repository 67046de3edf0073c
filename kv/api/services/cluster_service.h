#pragma once

#include "cairn/members.pb.h"
#include "etcd/rpc.pb.h"
#include "kv/api/rpc/unary_call.h"

// etcdserverpb.Cluster, and cairn.v1.Members for what it lacks.
namespace cairn::kv::api {

void ServeMemberList(UnaryCall& call);

// On any member: the leader makes the change, and the answer waits until it is applied here.
void ServeMemberAdd(UnaryCall& call);
void ServeMemberRemove(UnaryCall& call);
void ServeMemberUpdate(UnaryCall& call);
void ServeMemberPromote(UnaryCall& call);
void ServeMemberReplace(UnaryCall& call);

// From what this member knows now.
etcdserverpb::MemberListResponse ListMembers(const Backend& backend);

cairn::v1::VersionResponse DescribeVersion(const Backend& backend);
void ServeVersion(UnaryCall& call);

}  // namespace cairn::kv::api
