#pragma once

#include "kv/client/client.h"

namespace cairn::bench {

// The user of all loads in a secure comparison. It is not root, so that permissions are checked. The password
// is no secret: the cluster is temporary, and also requires a client certificate.
inline constexpr char kLoadUser[] = "bench";
inline constexpr char kLoadPassword[] = "bench";

// Creates that user with access to all keys, and enables authentication. `root` has root's certificate.
absl::Status EnableAuthForLoads(kv::client::Client& root, std::chrono::seconds timeout);

}  // namespace cairn::bench
