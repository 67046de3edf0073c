#pragma once

#include <absl/functional/any_invocable.h>
#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/status.h>

#include <chrono>
#include <string>

namespace cairn::raft {

// A unary call on the peer port, which the transport passes to its owner.
struct UnaryRequest {
  std::string method;  // "/package.Service/Method"
  grpc::ByteBuffer message;
  std::chrono::system_clock::time_point deadline;
  // Call once, from any thread, even if the caller has gone. `message` is sent only if `status` is OK.
  absl::AnyInvocable<void(const grpc::Status& status, const grpc::ByteBuffer& message)> respond;
};

}  // namespace cairn::raft
