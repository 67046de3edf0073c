#pragma once

#include "kv/api/rpc/unary_call.h"

// etcdserverpb.KV: requests are checked, then replicated as the client encoded them, or read.
namespace cairn::kv::api {

Task ServeRange(UnaryCall& call);
Task ServePut(UnaryCall& call);
Task ServeDeleteRange(UnaryCall& call);
// A transaction that only reads is not replicated: it waits for a linearizable point, like a Range.
Task ServeTxn(UnaryCall& call);
Task ServeCompact(UnaryCall& call);

}  // namespace cairn::kv::api
