#pragma once

#include <memory>
#include <string>

#include "kv/api/port/peer/peer_loop.h"
#include "kv/api/protocol/call_stream.h"
#include "raft/transport/grpc/incoming_call.h"

namespace cairn::kv::api {

// Presents a CallStream to the transport's threads. It keeps itself alive until the stream closes. Internal
// to kv/api/port/peer.
class PeerCall final : public raft::IncomingCall,
                       public CallStream::Handler,
                       public std::enable_shared_from_this<PeerCall> {
 public:
  static std::shared_ptr<PeerCall> Begin(PeerLoop& loop, CallStream& stream, CallContext context);

  [[nodiscard]] const std::string& method() const override { return method_; }
  [[nodiscard]] std::chrono::system_clock::time_point deadline() const override;
  void Read(grpc::ByteBuffer& message, raft::CompletionTag& tag) override;
  void Write(const grpc::ByteBuffer& message, raft::CompletionTag& tag) override;
  [[nodiscard]] bool WriteInline(const grpc::ByteBuffer& message, raft::CompletionTag& tag) override;
  void Finish(const grpc::Status& status, raft::CompletionTag& tag) override;
  void Cancel() override;
  void Reject(absl::Status status);

 private:
  PeerCall(PeerLoop& loop, CallStream& stream, CallContext context)
      : loop_(loop), method_(std::move(context.path)), deadline_(context.deadline), stream_(&stream) {}

  // These methods and the mutable fields are used under the loop's mutex.
  void OnMessage(const Bytes& message) override;
  void OnHalfClosed() override { Complete(read_, false); }
  void OnBadMessage(const absl::Status& reason) override;
  void OnWritten() override;
  void OnClosed(bool cancelled) override;
  // False, with `tag` failed, if the stream has closed.
  [[nodiscard]] bool Start(raft::CompletionTag*& operation, raft::CompletionTag& tag);
  void Complete(raft::CompletionTag*& operation, bool ok);
  void FinishOnce(const absl::Status& status);

  PeerLoop& loop_;
  const std::string method_;
  const std::chrono::steady_clock::time_point deadline_;
  CallStream* stream_;  // Null once closed.
  std::shared_ptr<PeerCall> keep_;
  grpc::ByteBuffer* destination_ = nullptr;
  raft::CompletionTag* read_ = nullptr;
  raft::CompletionTag* write_ = nullptr;
  raft::CompletionTag* finish_ = nullptr;
  bool* written_inline_ = nullptr;  // During WriteInline().
  bool finished_ = false;
};

}  // namespace cairn::kv::api
