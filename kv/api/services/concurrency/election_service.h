#pragma once

#include <memory>

#include "kv/api/rpc/server_call.h"
#include "kv/api/rpc/unary_call.h"

namespace cairn::kv::api {

// v3electionpb.Election: the leader is the front of a queue (queue_key.h) and publishes its key's value.

std::unique_ptr<StreamDriver> MakeCampaign(ServerCall& call);
// Any candidate may proclaim; its value is published once it leads.
Task ServeProclaim(UnaryCall& call);
Task ServeLeader(UnaryCall& call);
Task ServeResign(UnaryCall& call);

// v3electionpb.Election/Observe: streams the current leader and every change of leader or value.

std::unique_ptr<StreamDriver> MakeObserve(ServerCall& call);

}  // namespace cairn::kv::api
