#pragma once

#include <memory>

#include "kv/api/rpc/server_call.h"
#include "kv/api/rpc/unary_call.h"

// grpc.health.v1 reports whether this process serves. Unlike /readyz, it ignores the quorum.
namespace cairn::kv::api {

Task ServeHealthCheck(UnaryCall& call);
std::unique_ptr<StreamDriver> MakeHealthWatch(ServerCall& call);

}  // namespace cairn::kv::api
