#pragma once

#include <memory>

#include "kv/api/rpc/generic_call.h"

// etcdserverpb.KV/RangeStream: a Range of any size in chunks, in the order asked for.
namespace cairn::kv::api {

std::unique_ptr<StreamDriver> MakeRangeStream(GenericCall& call);

}  // namespace cairn::kv::api
