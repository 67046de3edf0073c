#pragma once

#include <memory>

#include "kv/api/rpc/generic_call.h"

namespace cairn::kv::api {

// cairn.v1.Session/Pipeline: batches of commands, with responses in the same order.
std::unique_ptr<StreamDriver> MakeSessionPipeline(GenericCall& call);

}  // namespace cairn::kv::api
