#pragma once

#include <memory>

#include "kv/api/rpc/server_call.h"

// etcdserverpb.KV/RangeStream: a Range of any size in chunks, in the order asked for.
namespace cairn::kv::api {

std::unique_ptr<StreamDriver> MakeRangeStream(ServerCall& call);

}  // namespace cairn::kv::api
