#pragma once

#include <absl/status/statusor.h>
#include <grpcpp/support/byte_buffer.h>

#include <memory>
#include <string_view>

#include "raft/core/message.h"
#include "raft/transport/frame.h"

namespace cairn::raft {

// Pure functions that encode and decode the frames of a peer stream (docs/formats/peer-protocol.md).

// The message to hand to gRPC; large payloads are referenced, not copied. REQUIRES: the entries of each
// AppendRequest follow `previous` without a gap.
grpc::ByteBuffer EncodeFrame(const Frame& frame);

// Decodes a frame and verifies all checksums. Payloads reference the received bytes and keep them alive.
// DataLoss: damaged or malformed. The core validates the messages' meaning.
absl::StatusOr<Frame> DecodeFrame(const grpc::ByteBuffer& buffer);

// Decodes contiguous bytes that `owner` keeps alive. Safe on arbitrary input.
absl::StatusOr<Frame> DecodeFrame(std::shared_ptr<const void> owner, std::string_view bytes);

// Approximate encoded size; an upper bound for realistic messages.
std::size_t EstimateBytes(const PeerMessage& message);

}  // namespace cairn::raft
