#pragma once

#include <memory>
#include <vector>

#include "kv/api/rpc/generic_call.h"
#include "kv/api/rpc/registered_call.h"

namespace cairn::kv::api {

// Maps each method to its handler.

// The methods of RegisteredService.
std::vector<RegisteredService::Entry> RegisteredMethods();

// The driver of a generic call whose method is known.
std::unique_ptr<StreamDriver> MakeDriver(GenericCall& call);

}  // namespace cairn::kv::api
