#pragma once

#include <absl/status/status.h>

#include <chrono>
#include <vector>

#include "kv/client/endpoint.h"

namespace cairn::bench {

// Grants leases that all expire in the second after `end`, each with `keys` keys below "lease/".
absl::Status GrantLeases(const std::vector<kv::client::Endpoint>& endpoints, int leases, int keys,
                         std::chrono::steady_clock::time_point end);

}  // namespace cairn::bench
