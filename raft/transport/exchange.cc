#include "raft/transport/exchange.h"

#include <algorithm>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/status.h"
#include "raft/transport/codec.h"
#include "raft/transport/framing.h"

namespace cairn::raft {
namespace {

// Limits the first message, so that an unidentified caller cannot make the decoder allocate much.
constexpr std::size_t kMaxHelloBytes = 4096;

// How long a call waits for a connection. Then the dialer replaces a channel that has failed, and keeps one
// that is still connecting.
constexpr std::chrono::milliseconds kConnectionWait{2000};

// Members may have different timeouts, so keepalives must be frequent enough for the shortest.
constexpr std::chrono::milliseconds kKeepaliveInterval{400};

std::chrono::milliseconds SilenceCheckInterval(const TransportOptions& options) {
  return std::min(kKeepaliveInterval, options.silence_timeout / 5);
}

}  // namespace

std::shared_ptr<Exchange> Exchange::Dial(const Environment& environment, CompletionLoop& loop,
                                         ExchangeHost& host, const std::shared_ptr<grpc::Channel>& channel,
                                         NodeId peer) {
  std::shared_ptr<Exchange> exchange(new Exchange(environment, loop, host, peer));
  exchange->StartTimer(std::min(kConnectionWait, environment.options.hello_timeout));
  exchange->stream_ =
      DialledStream::Start(loop, channel, kExchangeMethod, DialledStream::Wait::kYes, exchange);
  return exchange;
}

void Exchange::Accept(const Environment& environment, CompletionLoop& loop, ExchangeHost& host,
                      std::shared_ptr<IncomingCall> call) {
  const std::shared_ptr<Exchange> exchange(new Exchange(environment, loop, host, std::nullopt));
  const auto stream = std::make_shared<AcceptedStream>(loop, exchange, std::move(call));
  exchange->stream_ = stream;
  stream->Open();
}

void Exchange::StartTimer(std::chrono::milliseconds timeout) {
  if (timer_) loop_.Cancel(*timer_);
  timer_ = loop_.After(timeout, [self = weak_from_this()] {
    if (const auto exchange = self.lock()) {
      exchange->timer_.reset();
      // A rejected peer may keep the stream open; keep the rejection as the reason.
      if (exchange->reason_.empty()) exchange->reason_ = "the handshake timed out";
      exchange->Cancel();
    }
  });
}

void Exchange::OnOpened() {
  StartTimer(environment_.options.hello_timeout);
  if (dialled()) {
    Hello hello = MakeHello(environment_.self, *peer_);
    if (environment_.hooks.tag_of) hello.receiver_tag = environment_.hooks.tag_of(*peer_);
    Write({.hello = std::move(hello), .rejected = {}, .messages = {}, .ping = {}, .pong = {}});
  } else {
    host_.OnAccepted(shared_from_this());
  }
  stream_->Read();
}

absl::StatusOr<Frame> Exchange::Check(const grpc::ByteBuffer& message) {
  if (state_ == State::kConnecting && message.Length() > kMaxHelloBytes) {
    return absl::FailedPreconditionError("the first message is too long for an introduction");
  }
  CAIRN_ASSIGN_OR_RETURN(Frame frame, DecodeFrame(message));
  if (state_ == State::kConnecting && !frame.hello && frame.rejected.empty()) {
    return absl::FailedPreconditionError("the first message is no introduction");
  }
  if (state_ != State::kConnecting) CAIRN_RETURN_IF_ERROR(assembler_.Resolve(frame));
  return frame;
}

void Exchange::OnRead(const grpc::ByteBuffer& message) {
  if (state_ == State::kRejected) return;
  silent_checks_ = 0;
  absl::StatusOr<Frame> frame = Check(message);
  if (!frame.ok()) return established() ? Abort(frame.status()) : Reject(frame.status());
  if (!frame->rejected.empty()) {
    state_ = State::kRejected;
    rejected_ = true;
    reason_ = Printable(frame->rejected);
    if (dialled()) return Cancel();  // Only the peer can finish the call, and it might never do so.
    host_.OnRejected(reason_);
    return stream_->Finish(grpc::Status::OK);
  }
  const bool deferred = dialled() && established() && MaybeDeferRead(*frame, message.Length());
  if (state_ == State::kConnecting) {
    HandleHello(*frame);
  } else {
    if (state_ == State::kConfirming) Establish();
    // An empty frame is only the confirmation, or a keepalive.
    if (established() && message.Length() > kFramePrefixBytes)
      link_->Receive(*stream_, *std::move(frame), message.Length());
  }
  if (state_ == State::kRejected || deferred) return;
  if (!dialled()) return stream_->Read();
  // When a read starts, gRPC sends a window update in a packet of its own, unless a write has carried it.
  loop_.AfterReplicaTurn([stream = stream_] { stream->Read(); });
}

bool Exchange::MaybeDeferRead(const Frame& frame, std::size_t bytes) {
  if (deferral_timer_) {
    loop_.Cancel(*std::exchange(deferral_timer_, std::nullopt));
    deferral_.OnWrittenInTime();
  }
  if (!deferral_.ShouldDefer(frame, bytes, CompletionLoop::Clock::now())) return false;
  stream_->DeferRead();
  deferral_timer_ = loop_.After(ReadDeferral::kTimeout, [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self == nullptr) return;
    self->deferral_timer_.reset();
    self->stream_->StartDeferredRead() ? self->deferral_.OnTimeout(CompletionLoop::Clock::now())
                                       : self->deferral_.OnWrittenInTime();
  });
  return true;
}

void Exchange::HandleHello(const Frame& frame) {
  const Hello& hello = *frame.hello;
  if (environment_.hooks.on_hello) environment_.hooks.on_hello(hello);
  if (dialled() && hello.member != *peer_) {
    return Reject(absl::FailedPreconditionError(fmt::format(
        "member {:x} responds at the URL of member {:x}: check the peer URLs", hello.member, *peer_)));
  }
  // No rejection, after which the caller would pause: the owner usually decides within milliseconds.
  if (const auto& admits_run = environment_.hooks.admits_run;
      admits_run && hello.cluster == environment_.self.cluster && !admits_run(hello, dialled())) {
    state_ = State::kRejected;
    reason_ = kNotAdmitted;
    return dialled() ? Cancel() : stream_->Finish(grpc::Status(grpc::StatusCode::UNAVAILABLE, reason_));
  }
  hello_ = hello;
  if (!dialled() && MustYield()) return Yield();
  if (dialled()) {
    Establish();
  } else {
    absl::StatusOr<std::shared_ptr<PeerLink>> link = host_.Admit(hello);
    if (!link.ok()) return Reject(link.status());
    link_ = *std::move(link);
    host_.OnIdentified(shared_from_this());
    Write({.hello = MakeHello(environment_.self, hello.member),
           .rejected = {},
           .messages = {},
           .ping = {},
           .pong = {}});
    state_ = State::kConfirming;
  }
}

// Each pair has one stream, and replacing it loses the messages in flight. Only a call from the lower ID does
// so, because that member confirms a call only while it has no stream. This also settles two dials that
// cross, and a caller that claims the higher ID cannot displace a stream.
bool Exchange::MustYield() const {
  return (dialled() || hello_->member > environment_.self.self) && host_.IsConnected(hello_->member);
}

void Exchange::Yield() {
  if (!dialled()) {
    return Reject(
        absl::FailedPreconditionError(fmt::format("member {:x} dialled member {:x}, but {}", hello_->member,
                                                  environment_.self.self, kAlreadyConnected)));
  }
  state_ = State::kRejected;
  reason_ = kAlreadyConnected;
  Cancel();  // Without the confirmation, the peer keeps the other stream too.
}

void Exchange::Establish() {
  // The accepting side checks again: the membership may have changed since the hello, and a change closes
  // only established streams.
  absl::StatusOr<std::shared_ptr<PeerLink>> link = host_.Admit(*hello_);
  if (!link.ok()) return Reject(link.status());
  if (MustYield()) return Yield();
  link_ = *std::move(link);
  if (dialled()) Write(Frame());
  if (timer_) loop_.Cancel(*std::exchange(timer_, std::nullopt));
  state_ = State::kEstablished;
  established_at_ = CompletionLoop::Clock::now();
  ScheduleSilenceCheck();
  host_.OnEstablished(shared_from_this(), link_->Attach(stream_, *hello_));
}

void Exchange::ScheduleSilenceCheck() {
  timer_ = loop_.After(SilenceCheckInterval(environment_.options), [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->CheckSilence();
  });
}

// A stream lives as long as frames arrive from the other member. HTTP/2's pings show only that the next hop
// is there, which may be a proxy whose own connection is dead. Silence is counted in checks rather than in
// time, so that a pause of this process is not held against the peer.
void Exchange::CheckSilence() {
  timer_.reset();
  const TransportOptions& options = environment_.options;
  if (++silent_checks_ * SilenceCheckInterval(options) >= options.silence_timeout)
    return Abandon(fmt::format("nothing has arrived for about {} ms", options.silence_timeout.count()));
  link_->KeepAlive();
  ScheduleSilenceCheck();
}

void Exchange::Abandon(std::string reason) {
  state_ = State::kRejected;
  if (reason_.empty()) reason_ = std::move(reason);
  Cancel();
  Close();
}

void Exchange::Abort(const absl::Status& why) {
  state_ = State::kRejected;
  reason_ = MessageOf(why);
  if (dialled()) return Cancel();  // Other frames may be in flight, so no reason is sent.
  stream_->Finish(grpc::Status(grpc::StatusCode::DATA_LOSS, reason_));
}

void Exchange::Reject(const absl::Status& why) {
  state_ = State::kRejected;
  reason_ = MessageOf(why);
  rejected_ = true;
  if (!dialled()) {
    host_.OnRejected(reason_);
    const auto code = absl::IsPermissionDenied(why) ? grpc::StatusCode::PERMISSION_DENIED
                                                    : grpc::StatusCode::FAILED_PRECONDITION;
    return stream_->Finish(grpc::Status(code, reason_));
  }
  Write({.hello = {}, .rejected = reason_, .messages = {}, .ping = {}, .pong = {}}, ByteStream::Last::kYes);
  stream_->Read();  // Detects the end of the stream.
}

void Exchange::Write(const Frame& frame, ByteStream::Last last) {
  if (stream_->ClaimWrite()) {
    stream_->Write(EncodeFrame(frame), last);
  } else {
    // The response to the hello can arrive before gRPC completes its write.
    waiting_ = Waiting{.frame = frame, .last = last};
  }
}

void Exchange::OnWritten() {
  if (waiting_) {
    const Waiting next = *std::exchange(waiting_, std::nullopt);
    Write(next.frame, next.last);
  } else if (state_ == State::kEstablished) {
    link_->Flush();
  }
}

void Exchange::OnEnded(const grpc::Status& status) {
  // A proxy may return the same code. Only CheckHello()'s own message may shut a member down.
  const bool removed =
      status.error_code() == grpc::StatusCode::PERMISSION_DENIED &&
      status.error_message().starts_with(fmt::format(
          "member {:x} was removed from cluster {:x}:", environment_.self.self, environment_.self.cluster));
  if ((removed || status.error_code() == grpc::StatusCode::FAILED_PRECONDITION) && reason_.empty()) {
    rejected_ = true;
    rejected_as_removed_ = removed;
    reason_ = Printable(status.error_message());
  }
  if (reason_.empty()) reason_ = status.ok() ? "the stream ended" : Printable(status.error_message());
  Close();
}

void Exchange::Close() {
  if (std::exchange(closed_, true)) return;
  if (timer_) loop_.Cancel(*std::exchange(timer_, std::nullopt));
  const bool broken = link_ != nullptr && link_->Detach(*stream_);
  host_.OnClosed(shared_from_this(), broken);
}

}  // namespace cairn::raft
