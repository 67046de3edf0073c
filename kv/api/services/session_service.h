#pragma once

#include "kv/api/rpc/unary_call.h"

namespace cairn::kv::api {

// cairn.v1.Session. Each a step of a unary call.
void ServeSessionOpen(UnaryCall& call);
void ServeSessionKeepAlive(UnaryCall& call);
void ServeSessionClose(UnaryCall& call);

}  // namespace cairn::kv::api
