#pragma once

#include <absl/status/statusor.h>
#include <grpcpp/channel.h>

#include <memory>
#include <vector>

#include "kv/client/endpoint.h"

namespace cairn::bench {

// Opens `count` separate connections, round-robin over the endpoints, and waits until all are up.
absl::StatusOr<std::vector<std::shared_ptr<grpc::Channel>>> Connect(
    const std::vector<kv::client::Endpoint>& endpoints, int count);

}  // namespace cairn::bench
