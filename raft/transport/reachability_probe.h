#pragma once

#include <absl/functional/any_invocable.h>
#include <grpcpp/client_context.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/status.h>

#include <memory>
#include <string>

#include "raft/transport/environment.h"
#include "raft/transport/grpc/completion_loop.h"

namespace cairn::raft {

// Probes a peer's address over a new connection after a stream breaks. A killed peer's host refuses the
// connection within a millisecond, whereas a partitioned one does not respond.
class ReachabilityProbe final : public CompletionTag {
 public:
  enum class Result : std::uint8_t {
    kAlive,    // A gRPC server responded.
    kRefused,  // The connection was refused or reset.
    kUnknown,  // Timeout, cancellation or DNS failure.
  };

  // Calls `done` once, in the loop's turn. The owner keeps the result alive until then and may Cancel() it.
  static std::shared_ptr<ReachabilityProbe> Start(const Environment& environment, CompletionLoop& loop,
                                                  const std::string& target,
                                                  absl::AnyInvocable<void(Result)> done);
  ~ReachabilityProbe();

  // Completes the probe soon, with kUnknown.
  void Cancel() { context_.TryCancel(); }

 private:
  explicit ReachabilityProbe(CompletionLoop& loop);
  void Complete(bool ok) override;

  CompletionLoop& loop_;
  grpc::ClientContext context_;
  std::unique_ptr<grpc::GenericClientAsyncResponseReader> call_;
  grpc::ByteBuffer response_;
  grpc::Status status_;
  absl::AnyInvocable<void(Result)> done_;
  std::shared_ptr<ReachabilityProbe> keep_;  // Self-reference while the call is in flight.
};

}  // namespace cairn::raft
