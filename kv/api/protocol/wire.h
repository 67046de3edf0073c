#pragma once

#include <google/protobuf/message_lite.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "kv/model/message_writer.h"

// Encodes responses and parses requests.
namespace cairn::kv::api {

std::size_t SizeOf(const EncodedMessage& message);

// The header of a response (etcdserverpb.ResponseHeader); zero fields are not sent.
struct HeaderFields {
  std::uint64_t cluster_id = 0;
  std::uint64_t member_id = 0;
  std::int64_t revision = 0;
  std::uint64_t raft_term = 0;
  std::uint64_t leader_id = 0;
};

// Encodes the header as field 1 of a response.
std::string EncodeHeader(const HeaderFields& header);

// Encodes a response: the header, then the body's pieces. Small pieces are copied; large ones are referenced,
// and their owners kept alive until they are sent.
EncodedMessage EncodeResponse(const HeaderFields& header, const EncodedMessage& body);

// The same without a header.
EncodedMessage EncodePieces(const EncodedMessage& message);

// Serializes a small message.
EncodedMessage EncodeMessage(const google::protobuf::MessageLite& message);

[[nodiscard]] bool ParseMessage(const Bytes& bytes, google::protobuf::MessageLite& message);

}  // namespace cairn::kv::api
