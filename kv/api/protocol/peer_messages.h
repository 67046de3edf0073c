#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <google/protobuf/message_lite.h>
#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/status.h>

#include <cstddef>
#include <string>

#include "raft/transport/options.h"

namespace cairn::kv::api {

// Conversions for the peer port, whose transport has the gRPC library's types.

grpc::Status ToGrpcStatus(const absl::Status& status);
grpc::ByteBuffer ToByteBuffer(const google::protobuf::MessageLite& message);
std::string ContentOf(const grpc::ByteBuffer& buffer);

inline constexpr std::size_t kMaxPeerRequestBytes = 32 << 10;

// Responds with an error and returns false if the request is malformed or too large.
bool ParsePeerRequest(raft::UnaryRequest& request, google::protobuf::MessageLite& message,
                      std::size_t max_bytes = kMaxPeerRequestBytes);

void RejectPeer(raft::UnaryRequest& request, const absl::Status& status);
void RespondToPeer(raft::UnaryRequest& request, const google::protobuf::MessageLite& response);
template <class Response>
void RespondToPeer(raft::UnaryRequest& request, const absl::StatusOr<Response>& response) {
  response.ok() ? RespondToPeer(request, *response) : RejectPeer(request, response.status());
}

}  // namespace cairn::kv::api
