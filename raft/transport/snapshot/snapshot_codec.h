#pragma once

#include <absl/status/statusor.h>
#include <grpcpp/support/byte_buffer.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <variant>

#include "raft/base/payload.h"
#include "raft/base/types.h"
#include "raft/core/message.h"
#include "raft/replica/ports.h"
#include "raft/transport/frame.h"

namespace cairn::raft {

inline constexpr char kSnapshotMethod[] = "/cairn.raft.wire.Snapshots/Send";

// The messages of a snapshot stream (proto/cairn/snapshot.proto).
struct SnapshotBegin {
  Hello hello;
  Term term;  // The term in which the sender leads.
  SnapshotMeta meta;
  std::string manifest;
};
struct SnapshotResume {
  SnapshotSink::Position from;
};
struct SnapshotChunk {
  SnapshotSink::Position at;
  Payload bytes;
};
struct SnapshotReceipt {
  std::uint64_t bytes = 0;  // Of all chunks on this stream so far.
};
struct SnapshotEnd {};
struct SnapshotReceived {};

using SnapshotPart = std::variant<SnapshotBegin, SnapshotResume, SnapshotChunk, SnapshotEnd, SnapshotReceived,
                                  SnapshotReceipt>;

grpc::ByteBuffer EncodeSnapshotPart(const SnapshotPart& part);

// Decodes a part and verifies all checksums. A chunk references the received bytes. DataLoss: damaged or
// malformed. Safe on arbitrary input.
absl::StatusOr<SnapshotPart> DecodeSnapshotPart(const grpc::ByteBuffer& buffer);
absl::StatusOr<SnapshotPart> DecodeSnapshotPart(std::shared_ptr<const void> owner, std::string_view bytes);

}  // namespace cairn::raft
