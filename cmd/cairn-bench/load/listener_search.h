#pragma once

#include <sys/types.h>

#include <vector>

#include "kv/client/endpoint.h"

namespace cairn::bench {

// Returns the distinct local processes that listen at the endpoints. Skips remote endpoints, and processes
// that this one may not inspect.
std::vector<pid_t> FindListeners(const std::vector<kv::client::Endpoint>& endpoints);

}  // namespace cairn::bench
