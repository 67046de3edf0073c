#pragma once

#include <grpcpp/grpcpp.h>

#include <array>
#include <vector>

#include "kv/api/rpc/grpc_internals.h"
#include "raft/transport/grpc/completion_tag.h"

namespace cairn::kv::api {

// The successful response of one unary call, without metadata. Reusable once `sent` has completed.
class BatchedResponse final : private grpc::internal::CompletionQueueTag {
 public:
  explicit BatchedResponse(raft::CompletionTag& sent);

  CallOperations Prepare(grpc::ServerContext& context, const grpc::ByteBuffer& message);

 private:
  bool FinalizeResult(void** tag, bool* ok) override;

  raft::CompletionTag& sent_;
  std::array<grpc_op, 3> operations_{};
  grpc_byte_buffer* message_ = nullptr;  // Owned while in flight.
  std::vector<grpc::Slice> slices_;      // Kept for its capacity.
};

// Collects a poller's responses, so that those of one connection share a system call, a packet and a TLS
// record. Not thread-safe.
class ResponseBatch {
 public:
  static constexpr std::size_t kMaxResponses = 64;
  // Larger responses fill packets by themselves.
  static constexpr std::size_t kMaxResponseBytes = 16 << 10;

  void Add(const CallOperations& response);
  void Flush();
  [[nodiscard]] bool empty() const { return responses_.empty(); }

 private:
  std::vector<CallOperations> responses_;
};

}  // namespace cairn::kv::api
