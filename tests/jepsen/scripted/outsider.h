#pragma once

#include <absl/status/statusor.h>

#include <memory>
#include <string>

#include "jepsen/cluster/cluster.h"

namespace cairn::jepsen {

// A server beside a cluster, on ports of its own. It is killed on destruction. Main thread only.
struct Outsider {
  std::unique_ptr<ServerNode> node;
  std::unique_ptr<kv::client::Client> client;  // Has the server as its only endpoint.
};

// The server has the host and the flags of the member `like`, and no data. It is not started. `label` names
// its directory and its log.
absl::StatusOr<Outsider> MakeOutsider(TortureCluster& cluster, std::size_t like, const std::string& name,
                                      const std::string& label);

}  // namespace cairn::jepsen
