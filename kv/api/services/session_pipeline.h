#pragma once

#include <memory>

#include "kv/api/rpc/generic_call.h"

namespace cairn::kv::api {

// cairn.v1.Session/Pipeline: commands in, many in a message, and their answers in the same order.
std::unique_ptr<StreamDriver> MakeSessionPipeline(GenericCall& call);

}  // namespace cairn::kv::api
