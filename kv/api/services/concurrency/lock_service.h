#pragma once

#include <memory>

#include "kv/api/rpc/server_call.h"
#include "kv/api/rpc/unary_call.h"

// v3lockpb.Lock: a lock is the front of a queue (queue_key.h).
namespace cairn::kv::api {

std::unique_ptr<StreamDriver> MakeLock(ServerCall& call);
Task ServeUnlock(UnaryCall& call);

}  // namespace cairn::kv::api
