#pragma once

#include "cairn/follow.pb.h"
#include "kv/api/rpc/unary_call.h"
#include "kv/model/follow.h"

// The API's part of following etcd.
namespace cairn::kv::api {

// The fields of the status that need no call to etcd.
cairn::v1::MigrationStatus MigrationStatusOf(const FollowState& state);

// Serves all methods of cairn.v1.Migration on a member that does not follow etcd, or no longer does.
Task ServeMigration(UnaryCall& call);

// Passes a call to the upstream, and to `local` if the upstream declines.
Task ServeThroughUpstream(UnaryCall& call, UnaryCall::Handler local);

}  // namespace cairn::kv::api
