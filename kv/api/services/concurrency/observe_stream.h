#pragma once

#include <memory>

#include "kv/api/rpc/generic_call.h"

// v3electionpb.Election/Observe: streams the current leader and every change of leader or value.
namespace cairn::kv::api {

std::unique_ptr<StreamDriver> MakeObserve(GenericCall& call);

}  // namespace cairn::kv::api
