#include "raft/transport/dialer.h"

#include <grpcpp/channel.h>

#include <algorithm>
#include <utility>

#include "raft/base/assert.h"
#include "raft/transport/channel.h"

namespace cairn::raft {

Dialer::~Dialer() {
  if (timer_) loop_.Cancel(*timer_);
  if (exchange_ != nullptr) exchange_->Cancel();
}

void Dialer::SetTargets(std::vector<std::string> targets) {
  if (targets == targets_) return;
  targets_ = std::move(targets);
  target_ = 0;
  yielded_ = false;
  channel_.reset();
  pause_ = std::chrono::milliseconds(0);
  if (exchange_ != nullptr) {
    if (!exchange_->established()) exchange_->Cancel();  // OnClosed() dials the new targets.
    return;
  }
  Redial();
}

void Dialer::Redial() {
  if (exchange_ != nullptr) return;
  if (is_passive()) {
    if (!timer_) DialAfter(environment_.options.late_dial_pause);
    return;
  }
  if (timer_) loop_.Cancel(*std::exchange(timer_, std::nullopt));
  Dial();
}

void Dialer::SkipFirstPause() {
  if (has_dialled_ || !timer_) return;
  loop_.Cancel(*std::exchange(timer_, std::nullopt));
  Dial();
}

void Dialer::RedialTls() {
  if (!dialled_tls_) return;
  channel_.reset();
  if (exchange_ != nullptr) exchange_->Cancel();
}

void Dialer::Dial() {
  CAIRN_ASSERT(exchange_ == nullptr && !timer_, "peer={}", peer_);
  if (targets_.empty()) return;
  if ((is_passive() || yielded_) && host_.IsConnected(peer_))
    return DialAfter(environment_.options.late_dial_pause);
  has_dialled_ = true;
  dialled_tls_ = IsTlsTarget(targets_[target_]);
  if (channel_ == nullptr) channel_ = DialPeer(targets_[target_], environment_.options);
  exchange_ = Exchange::Dial(environment_, loop_, host_, channel_, peer_);
}

void Dialer::DialAfter(std::chrono::milliseconds pause) {
  timer_ = loop_.After(pause, [this] {
    timer_.reset();
    Dial();
  });
}

// A channel keeps the certificate that it was made with, and backs off for up to 120 s after failed lookups.
// Its connection may also be dead without knowing it, or lead to a proxy whose own connection is. One that is
// still connecting stays, or a slow lookup would never complete.
void Dialer::DropStaleChannel() {
  if (channel_ == nullptr) return;
  const grpc_connectivity_state state = channel_->GetState(/*try_to_connect=*/false);
  if (state != GRPC_CHANNEL_CONNECTING) channel_.reset();
  // Such an attempt has waited for a connection already.
  if (state == GRPC_CHANNEL_TRANSIENT_FAILURE) pause_ = std::chrono::milliseconds(0);
}

void Dialer::OnClosed(const Exchange& exchange) {
  if (exchange_.get() != &exchange) return;
  yielded_ = exchange.yielded();
  exchange_.reset();
  DropStaleChannel();
  if (exchange.rejected()) return DialAfter(environment_.options.rejected_pause);
  if (yielded_) return Dial();  // It pauses, unless the other stream has broken meanwhile.
  if (is_passive() && exchange.established()) return DialAfter(environment_.options.late_dial_pause);
  const auto now = CompletionLoop::Clock::now();
  if (exchange.established() && now - *exchange.established_at() > environment_.options.reconnect_max) {
    pause_ = std::chrono::milliseconds(0);
    return Dial();  // The one immediate attempt after a break.
  }
  // A stream that breaks as soon as it is made must not become a busy loop.
  if (!exchange.established() && targets_.size() > 1) {
    target_ = (target_ + 1) % targets_.size();
    channel_.reset();
  }
  pause_ = std::clamp(pause_ * 2, environment_.options.reconnect_min, environment_.options.reconnect_max);
  DialAfter(pause_);
}

namespace {

// Deliberately unimplemented: the error proves that a server is listening.
constexpr char kProbeMethod[] = "/cairn.raft.wire.Peer/AreYouThere";

// A refused connection fails at once. Slower failures are left to Raft's heartbeats.
constexpr std::chrono::milliseconds kProbeTimeout{500};

ReachabilityProbe::Result ClassifyProbe(const grpc::Status& status) {
  if (status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED ||
      status.error_code() == grpc::StatusCode::CANCELLED) {
    return ReachabilityProbe::Result::kUnknown;
  }
  if (status.error_code() != grpc::StatusCode::UNAVAILABLE) return ReachabilityProbe::Result::kAlive;
  // A DNS failure does not show that the peer is down.
  const bool no_address = status.error_message().contains("DNS");
  return no_address ? ReachabilityProbe::Result::kUnknown : ReachabilityProbe::Result::kRefused;
}

}  // namespace

std::shared_ptr<ReachabilityProbe> ReachabilityProbe::Start(const Environment& environment,
                                                            CompletionLoop& loop, const std::string& target,
                                                            absl::AnyInvocable<void(Result)> done) {
  std::shared_ptr<ReachabilityProbe> probe(new ReachabilityProbe(loop));
  probe->done_ = std::move(done);
  probe->context_.set_wait_for_ready(false);
  probe->context_.set_deadline(std::chrono::system_clock::now() + kProbeTimeout);
  probe->call_ = grpc::GenericStub(DialPeer(target, environment.options))
                     .PrepareUnaryCall(&probe->context_, kProbeMethod, grpc::ByteBuffer(), loop.queue());
  probe->keep_ = probe;
  probe->call_->StartCall();
  probe->call_->Finish(&probe->response_, &probe->status_, static_cast<CompletionTag*>(probe.get()));
  return probe;
}

ReachabilityProbe::ReachabilityProbe(CompletionLoop& loop) : loop_(loop) {
  loop_.Hold();
  loop_.BeginIo();
}

ReachabilityProbe::~ReachabilityProbe() {
  loop_.EndIo();
  loop_.Release();
}

void ReachabilityProbe::Complete(bool /*ok*/) {
  std::shared_ptr<ReachabilityProbe> alive;  // Releases the loop only after the turn.
  const auto turn = loop_.TakeTurn();
  alive.swap(keep_);
  std::exchange(done_, nullptr)(ClassifyProbe(status_));
}

}  // namespace cairn::raft
