#pragma once

#include <absl/status/status.h>
#include <google/protobuf/message_lite.h>
#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/status.h>

#include <string>

namespace cairn::kv::api {

// Conversions for the peer port, whose transport has the gRPC library's types.

grpc::Status ToGrpcStatus(const absl::Status& status);
grpc::ByteBuffer ToByteBuffer(const google::protobuf::MessageLite& message);
std::string ContentOf(const grpc::ByteBuffer& buffer);

}  // namespace cairn::kv::api
