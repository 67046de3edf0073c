#pragma once

#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/status.h>

#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "raft/transport/channel.h"
#include "raft/transport/environment.h"
#include "raft/transport/frame.h"
#include "raft/transport/grpc/byte_stream.h"
#include "raft/transport/peer_link.h"
#include "raft/transport/pieces.h"

namespace cairn::raft {

// Decides when a dialled stream's next read waits for the acknowledgement of an append, which then carries
// gRPC's window update (docs/internals/raft.md). Frames that arrive meanwhile are delayed, so the stream must
// be quiet and the disk fast. Reads no clock; not thread-safe.
class ReadDeferral {
 public:
  using Time = std::chrono::steady_clock::time_point;

  static constexpr std::chrono::milliseconds kTimeout{1};
  static constexpr std::chrono::milliseconds kQuietTime{2};
  static constexpr std::chrono::milliseconds kBackoff{1000};
  static constexpr int kTimeoutsUntilBackoff = 3;
  static constexpr std::size_t kMaxFrameBytes = 8 << 10;  // For a larger one, gRPC sends the update at once.

  // Call for every frame.
  [[nodiscard]] bool ShouldDefer(const Frame& frame, std::size_t bytes, Time now) {
    const bool quiet = now - std::exchange(last_frame_, now) >= kQuietTime;
    if (!quiet || now < resume_at_ || bytes > kMaxFrameBytes || frame.messages.size() != 1) return false;
    const auto* message = std::get_if<RaftMessage>(&frame.messages.front());
    const auto* append = message == nullptr ? nullptr : std::get_if<AppendRequest>(&message->body);
    return append != nullptr && !append->entries.empty();
  }

  // One of these ends each deferral.
  void OnWrittenInTime() { timeouts_ = 0; }
  void OnTimeout(Time now) {
    if (timeouts_ < kTimeoutsUntilBackoff) ++timeouts_;
    if (timeouts_ == kTimeoutsUntilBackoff) resume_at_ = now + kBackoff;
  }

 private:
  Time last_frame_;
  Time resume_at_;
  int timeouts_ = 0;  // In a row.
};

inline constexpr char kExchangeMethod[] = "/cairn.raft.wire.Peer/Exchange";

// Suffix of the error for a duplicate stream, which is normal when two members dial each other at once.
inline constexpr std::string_view kAlreadyConnected =
    "there is a stream between them, and the lower id dials";
// Why a handshake ends that TransportHooks::admits_run has stopped.
inline constexpr std::string_view kNotAdmitted = "another process may have the caller's identity";

class Exchange;

// The callbacks from an Exchange to its owner. They run in a loop turn.
class ExchangeHost {
 public:
  virtual ~ExchangeHost() = default;

  // An incoming call has arrived.
  virtual void OnAccepted(const std::shared_ptr<Exchange>& exchange) = 0;

  // Returns the link for the sender of `hello`, or the reason to reject it. May be called repeatedly, since
  // the membership can change.
  virtual absl::StatusOr<std::shared_ptr<PeerLink>> Admit(const Hello& hello) = 0;

  // Whether a stream with the member is established.
  [[nodiscard]] virtual bool IsConnected(NodeId id) const = 0;

  // An incoming call's hello was admitted; the handshake is not yet complete.
  virtual void OnIdentified(const std::shared_ptr<Exchange>& exchange) = 0;

  // The handshake is complete and the exchange is attached to its link. `replaced` is the link's previous
  // stream, or null.
  virtual void OnEstablished(const std::shared_ptr<Exchange>& exchange,
                             const std::shared_ptr<ByteStream>& replaced) = 0;

  // Either side rejected an incoming call. Called before the call is finished.
  virtual void OnRejected(const std::string& reason) = 0;

  // The stream has ended, in any state. `broken`: it was attached to its link.
  virtual void OnClosed(const std::shared_ptr<Exchange>& exchange, bool broken) = 0;
};

// One peer stream (the Peer.Exchange RPC), from its handshake to its end:
//
//   dialling:   hello ->            <- hello   check, then an empty frame ->   frames
//   accepting:  <- hello   check, hello ->          <- any frame               frames
//
// The dialling side's second frame confirms the handshake. A rejection carries its reason: in the call's
// status from the accepting side, in a frame from the dialling side. Loop turn only, except for Cancel().
class Exchange final : public StreamEvents, public std::enable_shared_from_this<Exchange> {
 public:
  // Calls `peer` over `channel`.
  static std::shared_ptr<Exchange> Dial(const Environment& environment, CompletionLoop& loop,
                                        ExchangeHost& host, const std::shared_ptr<grpc::Channel>& channel,
                                        NodeId peer);

  static void Accept(const Environment& environment, CompletionLoop& loop, ExchangeHost& host,
                     std::shared_ptr<IncomingCall> call);

  // Any thread.
  void Cancel() { stream_->Cancel(); }

  // Cancels, and reports the end at once. gRPC ends a call with a blocked write only when its socket fails.
  // REQUIRES: established().
  void Abandon(std::string reason);

  // Null until the peer is admitted.
  [[nodiscard]] const std::shared_ptr<PeerLink>& link() const { return link_; }
  [[nodiscard]] std::optional<Incarnation> incarnation() const {
    return hello_ ? std::optional(hello_->incarnation) : std::nullopt;
  }

  // Why the stream ended, for logs: either side's rejection, or gRPC's error.
  [[nodiscard]] const std::string& reason() const { return reason_; }
  [[nodiscard]] bool rejected() const { return rejected_; }
  // Whether the peer rejected this member as removed from the cluster.
  [[nodiscard]] bool rejected_as_removed() const { return rejected_as_removed_; }
  // Whether this member's call reached the peer, but was dropped because the two already had a stream.
  [[nodiscard]] bool yielded() const { return reason_ == kAlreadyConnected; }
  // Whether and when the handshake completed.
  [[nodiscard]] bool established() const { return established_at_.has_value(); }
  [[nodiscard]] std::optional<CompletionLoop::Clock::time_point> established_at() const {
    return established_at_;
  }
  [[nodiscard]] bool dialled() const { return peer_.has_value(); }
  // The dialled member. REQUIRES: dialled().
  [[nodiscard]] NodeId peer() const { return *peer_; }

 private:
  enum class State : std::uint8_t {
    kConnecting,  // Waiting for the peer's hello.
    kConfirming,  // Accepting side: hello sent, waiting for confirmation.
    kEstablished,
    kRejected,  // Rejected by either side, or aborted. Further frames are ignored.
  };

  Exchange(const Environment& environment, CompletionLoop& loop, ExchangeHost& host,
           std::optional<NodeId> peer)
      : environment_(environment), loop_(loop), host_(host), peer_(peer) {}

  void OnOpened() override;
  void OnRead(const grpc::ByteBuffer& message) override;
  void OnWritten() override;
  void OnEnded(const grpc::Status& status) override;

  absl::StatusOr<Frame> Check(const grpc::ByteBuffer& message);
  void HandleHello(const Frame& frame);
  [[nodiscard]] bool MustYield() const;  // To an established stream. REQUIRES: hello_.
  void Yield();
  void Establish();
  void Reject(const absl::Status& why);
  // Ends an established stream after a damaged frame.
  void Abort(const absl::Status& why);
  void Write(const Frame& frame, ByteStream::Last last = ByteStream::Last::kNo);
  [[nodiscard]] bool MaybeDeferRead(const Frame& frame, std::size_t bytes);
  void StartTimer(std::chrono::milliseconds timeout);
  void ScheduleSilenceCheck();
  void CheckSilence();
  void Close();

  const Environment& environment_;
  CompletionLoop& loop_;
  ExchangeHost& host_;
  const std::optional<NodeId> peer_;  // The dialled member; empty on the accepting side.
  std::shared_ptr<ByteStream> stream_;
  std::shared_ptr<PeerLink> link_;
  std::optional<Hello> hello_;  // The peer's hello.
  ReadDeferral deferral_;
  std::optional<CompletionLoop::Timer> deferral_timer_;
  std::optional<CompletionLoop::Timer> timer_;  // The handshake's timeout, then the next CheckSilence().
  int silent_checks_ = 0;                       // Since the last frame.
  FrameAssembler assembler_{MaxReceiveBytes(environment_.options)};
  struct Waiting {
    Frame frame;
    ByteStream::Last last;
  };
  std::optional<Waiting> waiting_;  // To be written when the write in flight is done.
  State state_ = State::kConnecting;
  std::optional<CompletionLoop::Clock::time_point> established_at_;
  bool closed_ = false;  // The host knows of the end.
  bool rejected_ = false;
  bool rejected_as_removed_ = false;
  std::string reason_;
};

}  // namespace cairn::raft
