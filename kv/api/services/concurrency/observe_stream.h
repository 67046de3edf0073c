#pragma once

#include <memory>

#include "kv/api/rpc/server_call.h"

// v3electionpb.Election/Observe: streams the current leader and every change of leader or value.
namespace cairn::kv::api {

std::unique_ptr<StreamDriver> MakeObserve(ServerCall& call);

}  // namespace cairn::kv::api
