#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>
#include <grpcpp/channel.h>

#include <chrono>
#include <memory>
#include <string>

#include "kv/client/proto.h"

namespace cairn::kv::client {

// Receives one part of a backup. An error ends the stream.
using TakeSnapshotPart = absl::FunctionRef<absl::Status(const pb::SnapshotResponse& part)>;

// Receives a backup from one member until it ends, `take` fails, or the stream is idle for `silence`. There
// is no overall deadline, since the size is unknown. `endpoint` names the member in errors (failure.h).
absl::Status ReceiveSnapshot(const std::shared_ptr<grpc::Channel>& channel, const std::string& endpoint,
                             std::chrono::milliseconds silence, TakeSnapshotPart take);
// The same with the caller's metadata, such as an auth token.
absl::Status ReceiveSnapshot(const std::shared_ptr<grpc::Channel>& channel, grpc::ClientContext& context,
                             const std::string& endpoint, std::chrono::milliseconds silence,
                             TakeSnapshotPart take);

}  // namespace cairn::kv::client
