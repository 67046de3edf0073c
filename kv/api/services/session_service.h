#pragma once

#include "kv/api/rpc/unary_call.h"

namespace cairn::kv::api {

// cairn.v1.Session. Each a step of a unary call.
Task ServeSessionOpen(UnaryCall& call);
Task ServeSessionKeepAlive(UnaryCall& call);
Task ServeSessionClose(UnaryCall& call);

}  // namespace cairn::kv::api
