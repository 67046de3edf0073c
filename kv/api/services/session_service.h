#pragma once

#include "kv/api/rpc/unary_call.h"

namespace cairn::kv::api {

// The unary methods of cairn.v1.Session.
Task ServeSessionOpen(UnaryCall& call);
Task ServeSessionKeepAlive(UnaryCall& call);
Task ServeSessionClose(UnaryCall& call);

}  // namespace cairn::kv::api
