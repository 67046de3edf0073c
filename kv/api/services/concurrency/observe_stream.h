#pragma once

#include <memory>

#include "kv/api/rpc/generic_call.h"

// v3electionpb.Election/Observe: who leads, and what the leader says, from now on.
namespace cairn::kv::api {

std::unique_ptr<StreamDriver> MakeObserve(GenericCall& call);

}  // namespace cairn::kv::api
