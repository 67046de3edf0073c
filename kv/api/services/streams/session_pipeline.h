#pragma once

#include <memory>

#include "kv/api/rpc/server_call.h"

namespace cairn::kv::api {

// cairn.v1.Session/Pipeline: batches of commands, with responses in the same order.
std::unique_ptr<StreamDriver> MakeSessionPipeline(ServerCall& call);

}  // namespace cairn::kv::api
