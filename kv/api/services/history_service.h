#pragma once

#include "kv/api/rpc/unary_call.h"

// The handlers of cairn.v1.History.
namespace cairn::kv::api {

Task ServeResolve(UnaryCall& call);
Task ServeChanges(UnaryCall& call);

}  // namespace cairn::kv::api
