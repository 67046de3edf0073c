#include "raft/transport/transport.h"

#include <atomic>
#include <memory>
#include <optional>
#include <utility>

#include "raft/base/assert.h"
#include "raft/transport/channel.h"
#include "raft/transport/environment.h"
#include "raft/transport/grpc/completion_loop.h"
#include "raft/transport/peers.h"
#include "raft/transport/snapshot/snapshot_receiver.h"
#include "raft/transport/snapshot/snapshot_sender.h"

namespace cairn::raft {

class UnaryCalls::Call final : public StreamEvents, public std::enable_shared_from_this<Call> {
 public:
  static void Accept(UnaryCalls& calls, std::shared_ptr<IncomingCall> incoming) {
    const std::shared_ptr<Call> call(new Call(calls));
    call->stream_ = std::make_shared<AcceptedStream>(calls.loop_, call, std::move(incoming));
    call->stream_->Open();
  }

 private:
  explicit Call(UnaryCalls& calls) : calls_(calls) {}

  void OnOpened() override {
    ++calls_.calls_;
    timer_ = calls_.loop_.After(calls_.request_timeout_, [self = weak_from_this()] {
      if (const auto call = self.lock()) {
        call->timer_.reset();
        call->stream_->Cancel();
      }
    });
    stream_->Read();
  }

  void OnRead(const grpc::ByteBuffer& message) override {
    if (!timer_) return;  // The call has timed out, and is about to end.
    CancelTimer();
    calls_.handle_({.method = stream_->call().method(),
                    .message = message,
                    .deadline = stream_->call().deadline(),
                    .respond = [self = shared_from_this()](const grpc::Status& status,
                                                           const grpc::ByteBuffer& response) {
                      self->calls_.loop_.Post([self, status, response] { self->Respond(status, response); });
                    }});
  }

  void Respond(const grpc::Status& status, const grpc::ByteBuffer& response) {
    if (!status.ok()) return stream_->Finish(status);
    if (stream_->ClaimWrite()) stream_->Write(response);
  }

  void OnWritten() override { stream_->Finish(grpc::Status::OK); }

  void OnEnded(const grpc::Status& /*status*/) override {
    CancelTimer();
    --calls_.calls_;
  }

  void CancelTimer() {
    if (timer_) calls_.loop_.Cancel(*std::exchange(timer_, std::nullopt));
  }

  UnaryCalls& calls_;
  std::shared_ptr<AcceptedStream> stream_;
  std::optional<CompletionLoop::Timer> timer_;  // Timeout for the request message.
};

absl::Status UnaryCalls::Accept(std::shared_ptr<IncomingCall> call) {
  if (!handle_) return absl::UnimplementedError("");
  if (calls_ >= kMaxCalls) return absl::ResourceExhaustedError("too many calls at a time");
  Call::Accept(*this, std::move(call));
  return absl::OkStatus();
}

struct Transport::State {
  State(TransportOptions options, TransportHooks hooks)
      : environment{.options = std::move(options), .hooks = std::move(hooks), .self = {}} {
    const TransportOptions& own = environment.options;
    environment.self = {.cluster = own.cluster,
                        .self = own.self,
                        .incarnation = own.incarnation,
                        .lineage = own.lineage,
                        .run = own.run,
                        .token_checksum = own.token_checksum};
  }

  Environment environment;
  std::atomic<bool> running{false};

  CompletionLoop peer_loop{"cairn-peers"};
  CompletionLoop snapshot_loop{"cairn-snapshot"};
  Peers peers{environment, peer_loop};
  SnapshotSender sender{environment, snapshot_loop, peers};
  SnapshotReceiver receiver{environment, snapshot_loop, peers};
  UnaryCalls unary_calls{peer_loop, environment.options.hello_timeout, environment.options.handle_unary};
};

Transport::Transport(TransportOptions options, TransportHooks hooks)
    : state_(std::make_unique<State>(std::move(options), std::move(hooks))) {}

Transport::~Transport() { Stop(); }

void Transport::Start(ReplicaEvents& events, absl::AnyInvocable<void()> after_poll) {
  CAIRN_ASSERT(state_->environment.events == nullptr, "started twice");
  state_->environment.events = &events;
  state_->peer_loop.Start(CompletionLoop::Kind::kPeerStreams, std::move(after_poll));
  state_->snapshot_loop.Start(CompletionLoop::Kind::kBackground);
  state_->running = true;
}

void Transport::BeginStop() {
  const auto turn = state_->peer_loop.TakeTurn();
  state_->peers.BeginClose();
}

void Transport::Stop() {
  if (!state_->running.exchange(false)) return;
  state_->peer_loop.Post([this] { state_->peers.Close(); });
  state_->snapshot_loop.Post([this] {
    state_->sender.Close();
    state_->receiver.Close();
  });
  state_->snapshot_loop.Stop();  // First, since the peer loop does its I/O.
  state_->peer_loop.Stop();
}

absl::Status Transport::Accept(std::shared_ptr<IncomingCall> call) {
  CAIRN_ASSERT(state_->running, "the server must close before the transport stops");
  if (call->method() == kSnapshotMethod) return state_->receiver.Accept(std::move(call));
  const auto turn = state_->peer_loop.TakeTurn();
  if (call->method() != kExchangeMethod) return state_->unary_calls.Accept(std::move(call));
  Exchange::Accept(state_->environment, state_->peer_loop, state_->peers, std::move(call));
  return absl::OkStatus();
}

std::size_t Transport::max_receive_bytes() const { return MaxReceiveBytes(state_->environment.options); }

void Transport::RedialTls() {
  if (state_->running) state_->peer_loop.Post([this] { state_->peers.RedialTls(); });
}

void Transport::Ping(NodeId id) {
  if (const auto link = state_->running ? state_->peers.Find(id) : nullptr) link->Ping();
}

void Transport::DialEarly(NodeId id) {
  if (state_->running) state_->peer_loop.Post([this, id] { state_->peers.DialEarly(id); });
}

void Transport::Disconnect(NodeId id) {
  if (state_->running) state_->peer_loop.Post([this, id] { state_->peers.Disconnect(id); });
}

void Transport::Send(NodeId to, PeerMessage message) {
  if (!state_->running.load(std::memory_order_acquire)) return;
  if (const auto link = state_->peers.Find(to)) link->Send(std::move(message));
}

void Transport::Flush() {
  if (!state_->running.load(std::memory_order_acquire)) return;
  for (const auto& link : state_->peers.Links()) link->Flush();
}

PeerPort::Link Transport::LinkTo(NodeId peer) const {
  const auto link = state_->peers.Find(peer);
  return link != nullptr ? link->load() : Link();
}

void Transport::SendSnapshot(NodeId to, Term term) { state_->sender.Begin(to, term); }

void Transport::CancelSnapshot(NodeId to) { state_->sender.Cancel(to); }

void Transport::SetPeers(std::vector<Peer> peers) { state_->peers.SetPeers(peers); }

TransportStats Transport::stats() const {
  TransportStats stats;
  stats.peers = state_->peers.Stats();
  const auto& sent = state_->sender.counters();
  const auto& received = state_->receiver.counters();
  stats.snapshots = {.sent = sent.sent.load(),
                     .send_failures = sent.failures.load(),
                     .send_resumes = sent.resumes.load(),
                     .received = received.received.load(),
                     .bytes_sent = sent.bytes.load(),
                     .bytes_received = received.bytes.load()};
  stats.handshakes_rejected = state_->peers.handshakes_rejected();
  return stats;
}

}  // namespace cairn::raft
