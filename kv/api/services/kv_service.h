#pragma once

#include "kv/api/rpc/unary_call.h"

// etcdserverpb.KV: requests are checked, then replicated as the client encoded them, or read.
namespace cairn::kv::api {

Task ServeRange(UnaryCall& call);
Task ServePut(UnaryCall& call);
Task ServeDeleteRange(UnaryCall& call);
// A read-only transaction is not replicated: like a Range, it waits for a read barrier.
Task ServeTxn(UnaryCall& call);
Task ServeCompact(UnaryCall& call);

}  // namespace cairn::kv::api
