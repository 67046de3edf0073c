#pragma once

#include <absl/functional/any_invocable.h>
#include <absl/status/status.h>

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "raft/replica/ports.h"
#include "raft/transport/grpc/byte_stream.h"
#include "raft/transport/grpc/incoming_call.h"
#include "raft/transport/options.h"
#include "raft/transport/stats.h"

namespace cairn::raft {

// The gRPC transport between members: one bidirectional stream per pair, and a separate connection per
// snapshot in flight. The lower ID dials. It may not know the higher ID yet, so that dials too after a delay.
// Any member of the cluster that was not removed is admitted, even if SetPeers() does not list it.
//
// Delivery is best effort. Messages on one stream arrive in order, except that control messages overtake bulk
// data that has to wait, and a heartbeat or acknowledgement replaces an older queued one (send_queue.h).
// Messages that cannot be sent are dropped, and:
// - OnPeerUnreachable() is called each time a stream breaks or the queue starts to overflow;
// - ForwardedProposals that were certainly not sent return as that peer's ForwardRejected, with `overloaded`;
// - OnStreamBroken() is called if a stream broke and an immediate new connection was refused or reset.
//
// The thread "cairn-peers" handles timers and dialled streams, and the thread of the owner's server the
// accepted ones. "cairn-snapshot" handles snapshots and their blocking I/O. The PeerPort methods and stats()
// are thread-safe; order is guaranteed only per calling thread. ReplicaEvents is called from all three
// threads, and from within Send() or Flush() for immediate rejections. It must not wait for another event.
class Transport final : public PeerPort {
 public:
  Transport(TransportOptions options, TransportHooks hooks);
  ~Transport() override;  // Calls Stop().
  Transport(const Transport&) = delete;
  Transport& operator=(const Transport&) = delete;

  // Starts dialling. `events` must outlive Stop(). REQUIRES: called once.
  //
  // `after_poll` lets the owner adjust the scheduling of "cairn-peers", on which it runs.
  void Start(ReplicaEvents& events, absl::AnyInvocable<void()> after_poll = nullptr);

  // Call before closing the server, so that the end of its streams is not taken for a peer's failure.
  void BeginStop();
  // Breaks all streams and joins the threads; no event comes afterwards. Drains nothing.
  // Idempotent. REQUIRES: the server still completes the operations of its calls.
  void Stop();

  // Takes a call to the peer port, or returns its status. REQUIRES: after Start() and before Stop().
  absl::Status Accept(std::shared_ptr<IncomingCall> call);
  [[nodiscard]] std::size_t max_receive_bytes() const;  // For the server's limit on messages.

  // Breaks the streams that this member dialled with TLS, so that they are verified anew. Any thread.
  void RedialTls();
  // Stops waiting for the first dial of a peer with a lower ID. Any thread.
  void DialEarly(NodeId id);
  // After Ping(), PeerStats::frames_received rises if the process at the other end of the stream runs. If it
  // does not, Disconnect() makes way for another. Any thread.
  void Ping(NodeId id);
  void Disconnect(NodeId id);

  void Send(NodeId to, PeerMessage message) override;
  void Flush() override;
  [[nodiscard]] Link LinkTo(NodeId peer) const override;

  // A second call for the same peer replaces the first, which then gets no OnSnapshotSent().
  void SendSnapshot(NodeId to, Term term) override;
  void CancelSnapshot(NodeId to) override;

  // May be called before Start(). Skips this member itself; logs and skips invalid URLs.
  void SetPeers(std::vector<Peer> peers) override;

  [[nodiscard]] TransportStats stats() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

// Reads the request of each unary call and passes it to `handle`. Loop turn only, but any thread may respond.
class UnaryCalls {
 public:
  static constexpr std::size_t kMaxCalls = 64;

  UnaryCalls(CompletionLoop& loop, std::chrono::milliseconds request_timeout,
             std::function<void(UnaryRequest)> handle)
      : loop_(loop), request_timeout_(request_timeout), handle_(std::move(handle)) {}

  // Takes the call, or returns its status.
  absl::Status Accept(std::shared_ptr<IncomingCall> call);

 private:
  class Call;

  CompletionLoop& loop_;
  const std::chrono::milliseconds request_timeout_;
  const std::function<void(UnaryRequest)> handle_;  // May be empty.
  std::size_t calls_ = 0;                           // Calls in flight.
};

}  // namespace cairn::raft
