#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>
#include <grpcpp/channel.h>

#include <chrono>
#include <memory>
#include <string>

#include "kv/client/proto.h"

namespace cairn::kv::client {

// A part of a backup; an error ends it.
using TakeSnapshotPart = absl::FunctionRef<absl::Status(const pb::SnapshotResponse& part)>;

// Receives a backup from one node until it ends, `take` refuses, or nothing has come for `silence`: how long
// it takes altogether depends on how much there is, so there is no other deadline. `endpoint`: its name, for
// errors (failure.h).
absl::Status ReceiveSnapshot(const std::shared_ptr<grpc::Channel>& channel, const std::string& endpoint,
                             std::chrono::milliseconds silence, TakeSnapshotPart take);
// The same with the caller's metadata, such as an auth token.
absl::Status ReceiveSnapshot(const std::shared_ptr<grpc::Channel>& channel, grpc::ClientContext& context,
                             const std::string& endpoint, std::chrono::milliseconds silence,
                             TakeSnapshotPart take);

}  // namespace cairn::kv::client
