#pragma once

#include <google/protobuf/message_lite.h>
#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/slice.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "kv/model/bytes.h"

// Converts between messages and gRPC buffers.
namespace cairn::kv::api {

std::size_t SizeOf(const EncodedMessage& message);

// The header of a response (etcdserverpb.ResponseHeader); zero fields are not sent.
struct HeaderFields {
  std::uint64_t cluster_id = 0;
  std::uint64_t member_id = 0;
  std::int64_t revision = 0;
  std::uint64_t raft_term = 0;
};

// Refers to the piece, and keeps its owner alive.
grpc::Slice SliceOf(const Bytes& piece);

// Encodes the header as field 1 of a response.
std::string EncodeHeader(const HeaderFields& header);

// Encodes a response: the header, then the body's pieces. Small pieces are copied; large ones are referenced,
// and their owners kept alive until they are sent.
grpc::ByteBuffer EncodeResponse(const HeaderFields& header, const EncodedMessage& body);

// The same without a header.
grpc::ByteBuffer EncodePieces(const EncodedMessage& message);

// Serializes a small message.
grpc::ByteBuffer EncodeMessage(const google::protobuf::MessageLite& message);

// A received message as contiguous bytes. One that arrived in a single slice is not copied.
struct ReceivedMessage {
  grpc::Slice owner;
  [[nodiscard]] std::string_view bytes() const {
    return {reinterpret_cast<const char*>(owner.begin()), owner.size()};
  }
};
ReceivedMessage Contiguous(const grpc::ByteBuffer& buffer);

}  // namespace cairn::kv::api
