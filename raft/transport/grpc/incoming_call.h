#pragma once

#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/status.h>

#include <chrono>
#include <string>

#include "raft/transport/grpc/completion_loop.h"

namespace cairn::raft {

// A gRPC call that the owner's server has accepted. Thread-safe, and never blocks. At most one read, and one
// write or finish, is in flight. Each completes its tag once, on the server's thread with no lock held; with
// false if the call has ended.
class IncomingCall {
 public:
  virtual ~IncomingCall() = default;

  [[nodiscard]] virtual const std::string& method() const = 0;  // "/package.Service/Method"
  [[nodiscard]] virtual std::chrono::system_clock::time_point deadline() const = 0;

  virtual void Read(grpc::ByteBuffer& message, CompletionTag& tag) = 0;  // Also fails after the last one.
  virtual void Write(const grpc::ByteBuffer& message, CompletionTag& tag) = 0;
  // Like Write(), but true means that the write is complete, and `tag` is not used.
  [[nodiscard]] virtual bool WriteInline(const grpc::ByteBuffer& message, CompletionTag& tag) = 0;
  virtual void Finish(const grpc::Status& status, CompletionTag& tag) = 0;
  virtual void Cancel() = 0;
};

}  // namespace cairn::raft
