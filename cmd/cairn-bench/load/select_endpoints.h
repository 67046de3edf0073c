#pragma once

#include <absl/status/statusor.h>

#include <vector>

#include "cmd/cairn-bench/load/load_options.h"

namespace cairn::bench {

// Returns the endpoints that --target selects. Fails if none matches.
absl::StatusOr<std::vector<kv::client::Endpoint>> SelectEndpoints(const LoadOptions& options);

}  // namespace cairn::bench
