#pragma once

#include <memory>

#include "kv/api/rpc/generic_call.h"

namespace cairn::kv::api {

std::unique_ptr<StreamDriver> MakeLeaseKeepAlive(GenericCall& call);

}  // namespace cairn::kv::api
