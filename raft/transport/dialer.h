#pragma once

#include <grpcpp/channel.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "raft/transport/environment.h"
#include "raft/transport/exchange.h"

namespace cairn::raft {

// Keeps calling one peer, at each of its addresses in turn. One with a higher id: at once when there is no
// stream, then after pauses that grow. One with a lower id is expected to call us, and is only called after
// it has not done so for TransportOptions::late_dial_pause: it may not know of us. In the loop's turn only.
class Dialer {
 public:
  Dialer(const Environment& environment, CompletionLoop& loop, ExchangeHost& host, NodeId peer)
      : environment_(environment), loop_(loop), host_(host), peer_(peer) {}
  ~Dialer();
  Dialer(const Dialer&) = delete;
  Dialer& operator=(const Dialer&) = delete;

  // As DialTargets() makes them. Another list is dialled at once; a stream that is up stays.
  void SetTargets(std::vector<std::string> targets);

  // The exchange that this dialer began is over.
  void OnOver(const Exchange& exchange);

  // The membership changed: whoever refused us may think otherwise now.
  void AskAgain();
  // Breaks the stream if it was dialled with TLS.
  void RedialTls();

 private:
  [[nodiscard]] bool waits_to_be_called() const { return peer_ < environment_.self.self; }
  void Dial();
  void DropStaleChannel();
  void DialAfter(std::chrono::milliseconds pause);

  const Environment& environment_;
  CompletionLoop& loop_;
  ExchangeHost& host_;
  const NodeId peer_;
  bool dialled_tls_ = false;  // Of the last attempt.
  std::vector<std::string> targets_;
  std::size_t target_ = 0;                      // Index of the one to dial.
  std::shared_ptr<grpc::Channel> channel_;      // To targets_[target_]; null before it is dialled.
  std::shared_ptr<Exchange> exchange_;          // The attempt under way, or the stream.
  std::optional<CompletionLoop::Timer> timer_;  // Set while waiting to dial. Invariant: not both.
  std::chrono::milliseconds pause_{0};          // Before the next attempt if the last one failed.
};

}  // namespace cairn::raft
