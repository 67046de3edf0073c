#pragma once

#include <absl/functional/any_invocable.h>
#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/status.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "raft/transport/environment.h"
#include "raft/transport/exchange.h"
#include "raft/transport/grpc/completion_loop.h"

namespace cairn::raft {

// Dials one peer, rotating through its addresses. A peer with a higher ID is dialled at once, then with
// exponential backoff. A peer with a lower ID should dial this member, but may not know it yet, so it is
// dialled after TransportOptions::late_dial_pause. A stream that the peer has dialled is kept. Use only in a
// loop turn.
class Dialer {
 public:
  Dialer(const Environment& environment, CompletionLoop& loop, ExchangeHost& host, NodeId peer)
      : environment_(environment), loop_(loop), host_(host), peer_(peer) {}
  ~Dialer();
  Dialer(const Dialer&) = delete;
  Dialer& operator=(const Dialer&) = delete;

  // Takes the result of DialTargets(). A changed list restarts dialling, but keeps an established stream.
  void SetTargets(std::vector<std::string> targets);

  // Call when a stream that this dialer opened has ended.
  void OnClosed(const Exchange& exchange);

  // Call after a membership change, since a peer that rejected this member may now accept it, and when a
  // stream that the peer has dialled breaks.
  void Redial();
  // Makes the first attempt now, for a peer that cannot dial this member.
  void SkipFirstPause();
  // Breaks the stream if it was dialled with TLS.
  void RedialTls();

 private:
  [[nodiscard]] bool is_passive() const { return peer_ < environment_.self.self; }
  void Dial();
  void DropStaleChannel();
  void DialAfter(std::chrono::milliseconds pause);

  const Environment& environment_;
  CompletionLoop& loop_;
  ExchangeHost& host_;
  const NodeId peer_;
  bool has_dialled_ = false;
  // The last attempt reached the peer and yielded to its stream. Until then a peer with a higher ID is
  // dialled although it is connected, because TransportHooks::admits_run must learn who responds at its URL.
  bool yielded_ = false;
  bool dialled_tls_ = false;  // The last attempt used TLS.
  std::vector<std::string> targets_;
  std::size_t target_ = 0;                      // Index into targets_.
  std::shared_ptr<grpc::Channel> channel_;      // To targets_[target_]; null before it is dialled.
  std::shared_ptr<Exchange> exchange_;          // The attempt in flight, or the established stream.
  std::optional<CompletionLoop::Timer> timer_;  // Set while waiting to dial; exchange_ is then null.
  std::chrono::milliseconds pause_{0};          // Current backoff.
};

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
