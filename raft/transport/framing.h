#pragma once

#include <absl/status/statusor.h>
#include <google/protobuf/message_lite.h>
#include <grpcpp/support/byte_buffer.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "raft/base/payload.h"

// The framing of peer and snapshot streams: a prefix, a protobuf header, then payload bytes
// (docs/formats/peer-protocol.md). No shared state.
namespace cairn::raft {

// The first four bytes, which identify the stream type.
enum class FrameMagic : std::uint32_t {
  kExchange = 0x31465243,  // "CRF1"
  kSnapshot = 0x31535243,  // "CRS1"
};

inline constexpr std::size_t kFramePrefixBytes = 24;

// Larger headers are rejected before parsing.
inline constexpr std::size_t kMaxHeaderBytes = 128 << 20;

// Smaller payloads are copied, which is cheaper than a separate slice.
// Larger ones are referenced.
inline constexpr std::size_t kReferencedPayloadBytes = 1024;

// Builds a gRPC message, which keeps the payloads that it references alive.
grpc::ByteBuffer JoinFrame(FrameMagic magic, const google::protobuf::MessageLite& header,
                           const std::vector<const Payload*>& payloads);

// Reads a received message sequentially, and keeps its bytes alive.
class FrameReader {
 public:
  // Reads contiguous bytes that `owner` keeps alive.
  FrameReader(std::shared_ptr<const void> owner, std::string_view bytes);
  // Copies a small message, so that a long-lived entry does not pin a gRPC read buffer. References a large
  // one.
  explicit FrameReader(const grpc::ByteBuffer& buffer);
  FrameReader(const FrameReader&) = delete;
  FrameReader& operator=(const FrameReader&) = delete;

  // Checks prefix and checksum and returns the header's bytes, which live as long as the reader. DataLoss:
  // not a frame, or damaged. REQUIRES: the first call.
  absl::StatusOr<std::string_view> ReadHeader(FrameMagic magic);

  // Verifies and returns the next `length` bytes: referenced if contiguous, else copied. DataLoss: truncated
  // or damaged.
  absl::StatusOr<Payload> ReadPayload(std::uint64_t length, std::uint64_t checksum);

  // Returns all remaining bytes by reference, without a checksum.
  std::vector<Payload> ReadRest();

  // DataLoss if anything was not read.
  [[nodiscard]] absl::Status AtEnd() const;

  [[nodiscard]] std::size_t remaining() const { return remaining_; }

 private:
  // The next `length` bytes if they are in one piece. REQUIRES: length <= remaining().
  std::optional<std::string_view> TakeContiguous(std::size_t length);
  // REQUIRES: length <= remaining().
  void TakeInto(char* out, std::size_t length);
  void Add(std::string_view piece);

  std::shared_ptr<const void> owner_;     // Keeps all of pieces_ alive.
  std::vector<std::string_view> pieces_;  // None is empty.
  std::size_t piece_ = 0;                 // Index of the current piece.
  std::size_t offset_ = 0;                // Offset of the next byte; inside that piece unless all is read.
  std::size_t remaining_ = 0;
  std::string header_;  // A copy of the header, if it spans pieces.
};

}  // namespace cairn::raft
