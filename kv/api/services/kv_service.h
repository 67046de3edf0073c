#pragma once

#include "kv/api/rpc/unary_call.h"

// etcdserverpb.KV: requests are checked, then replicated as the client encoded them, or read.
namespace cairn::kv::api {

void ServeRange(UnaryCall& call);
void ServePut(UnaryCall& call);
void ServeDeleteRange(UnaryCall& call);
// A transaction that only reads is not replicated: it waits for a linearizable point, like a Range.
void ServeTxn(UnaryCall& call);
void ServeCompact(UnaryCall& call);

}  // namespace cairn::kv::api
