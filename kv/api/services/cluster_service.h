#pragma once

#include "cairn/members.pb.h"
#include "etcd/rpc.pb.h"
#include "kv/api/backend/backend.h"

// etcdserverpb.Cluster and its extension, cairn.v1.Members.
namespace cairn::kv::api {

// These functions read local state.
etcdserverpb::MemberListResponse ListMembers(const Backend& backend);

cairn::v1::VersionResponse DescribeVersion(const Backend& backend);

}  // namespace cairn::kv::api
