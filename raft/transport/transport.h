#pragma once

#include <absl/status/status.h>

#include <memory>
#include <string>
#include <vector>

#include "raft/replica/ports.h"
#include "raft/transport/options.h"
#include "raft/transport/stats.h"

namespace grpc {
class CompletionQueue;
}

namespace cairn::raft {

// The streams to the other members over gRPC: one bidirectional stream for each pair, and one more stream, on
// a connection of its own, for each snapshot under way. The lower id dials; where that does not lead to a
// stream the other one tries as well, since the lower one may not know of it. Whoever is of the cluster is
// let in, named by SetPeers() or not, unless it was removed.
//
// Best effort, as PeerPort says. Messages that go over one stream arrive in the order in which they were
// sent, except that a heartbeat or an acknowledgement takes the place of an older one that still waits. What
// cannot be sent is dropped, and:
// - OnPeerUnreachable() is called once for each time a stream breaks or the queue begins to overflow;
// - ForwardedProposals that certainly did not leave come back at once as ForwardRefused from that peer, with
//   `overloaded` set;
// - OnStreamBroken() is called if a stream broke and a connection attempt made right then was refused or
// reset.
//
// Threads: one for the peers' connections and, if nobody else does, their streams ("cairn-peers"), one for
// snapshots and all their blocking work ("cairn-snapshot"); both are joined by Stop(). Send(), Flush(),
// SendSnapshot(), CancelSnapshot(), SetPeers() and stats() may be called from any thread, but order is only
// promised between calls from one. ReplicaEvents is called from both threads, from that of Start()'s queue
// and, for what is refused on the spot, from within Send() or Flush(). It must not wait for
// another event.
class Transport final : public PeerPort {
 public:
  Transport(TransportOptions options, TransportHooks hooks);
  ~Transport() override;  // Calls Stop().
  Transport(const Transport&) = delete;
  Transport& operator=(const Transport&) = delete;

  // Listens and begins to connect. `events` outlives Stop(). InvalidArgument: a URL that we cannot use.
  // Unavailable: the address is in use or not ours. After an error nothing runs. REQUIRES: called once.
  //
  // `busy`: a queue that a thread of the process serves anyway, at least until Stop() has returned, with a
  // raft::CompletionTag for each operation. The peers' streams live there then: a thread of their own would
  // be woken for everybody's I/O (raft/transport/grpc/completion_loop.h).
  absl::Status Start(ReplicaEvents& events, grpc::CompletionQueue* busy = nullptr);

  // Breaks all streams, stops listening and joins the threads; no event comes afterwards. Drains nothing.
  // Idempotent.
  void Stop();

  // Takes over a non-blocking socket from which `first_bytes` were read. Any thread.
  // REQUIRES: external_listeners; after Start() and before Stop().
  void AddConnection(int socket, const std::string& first_bytes);
  // Breaks the streams that this member dialled with TLS, so that they are verified anew. Any thread.
  void RedialTls();

  void Send(NodeId to, PeerMessage message) override;
  void Flush() override;

  // A second call for the same peer replaces the first, which is then not answered.
  void SendSnapshot(NodeId to, Term term) override;
  void CancelSnapshot(NodeId to) override;

  // May be called before Start(). The node itself may be in the list; it is skipped. URLs that cannot be used
  // are skipped with a notice.
  void SetPeers(std::vector<Peer> peers) override;

  // As bound, ports filled in. REQUIRES: Start() returned OK.
  [[nodiscard]] std::vector<std::string> listen_urls() const;

  [[nodiscard]] TransportStats stats() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace cairn::raft
