#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "raft/base/types.h"
#include "raft/core/message.h"
#include "raft/replica/ports.h"
#include "raft/transport/peer_url.h"
#include "raft/transport/unary_request.h"

namespace cairn::raft {

// The identity, listeners, limits and timeouts of a Transport.
struct TransportOptions {
  NodeId self;
  ClusterId cluster;
  Incarnation incarnation;

  // Where to listen: http://host:port. Port 0 takes a free one; see Transport::listen_urls().
  std::vector<std::string> listen_urls;
  // The owner has listeners of its own, and calls AddConnection(). listen_urls may then be empty.
  bool external_listeners = false;
  TlsCredentialsFor tls_credentials;

  // Answers the unary calls that come to the peer port; empty: they are refused as unimplemented. On the
  // thread of the peers' streams; must not block. What it refers to outlives the transport.
  std::function<void(UnaryRequest request)> answer_unary;

  std::size_t max_queue_bytes = 32 << 20;  // Waiting for one peer; a message that does not fit is dropped.
  // A frame takes no further message beyond this. Until all of it has arrived the peer hears nothing, so it
  // has to pass a slow link or two busy pollers well within an election timeout.
  std::size_t max_frame_bytes = 1 << 20;
  std::size_t max_message_bytes = 64 << 20;  // One message; larger ones are dropped with a notice.

  std::chrono::milliseconds reconnect_min{
      50};  // Pause before the second attempt; the first one is immediate.
  std::chrono::milliseconds reconnect_max{500};
  std::chrono::milliseconds refused_pause{1000};    // Before asking again a peer that refused us.
  std::chrono::milliseconds late_dial_pause{1000};  // For a peer with a lower id to dial us.
  std::chrono::milliseconds hello_timeout{2000};    // For a peer to introduce itself, connecting included.

  std::size_t snapshot_chunk_bytes = 256 << 10;
  std::uint64_t snapshot_bytes_per_second = 0;  // Of all outgoing snapshots together; 0: as fast as it goes.
  int snapshot_attempts = 5;  // With the receiver at the same place, then the transfer is given up.
  std::chrono::milliseconds snapshot_retry_pause{200};
  // A stream ends when the other side gives no sign for so long; its final check may take longer.
  std::chrono::milliseconds snapshot_silence{15'000};
  std::chrono::milliseconds snapshot_finish_timeout{300'000};
  std::size_t max_outgoing_snapshots = 2;  // At a time; more wait for their turn.
};

// What the transport needs from its node. Set before Start() and never changed.
struct TransportHooks {
  // StateMachine::OpenSnapshot() and ReceiveSnapshot(). Called on the snapshot thread; may block.
  std::function<absl::StatusOr<std::unique_ptr<SnapshotSource>>()> open_snapshot;
  std::function<absl::StatusOr<std::unique_ptr<SnapshotSink>>(const SnapshotMeta& meta,
                                                              std::string_view manifest)>
      receive_snapshot;

  // Whose word an incarnation is: the member's own, the first that it gave here, or that of SetPeers(), which
  // counts more.
  enum class IncarnationFrom : std::uint8_t { kMember, kMembership };

  // A member introduces itself for the first time in this process's life, and is not refused for it: records
  // its incarnation durably, to be given to SetPeers() after a restart, which may have forgotten where it had
  // it from. The member is let in when OK is returned, else refused with the error's words, and may ask
  // again; this first incarnation is held against it until SetPeers() names another. May be empty. Called on
  // either of the transport's threads or on that of Start()'s queue; may
  // block for the write of a small file.
  std::function<absl::Status(NodeId member, Incarnation incarnation, IncarnationFrom from)>
      record_incarnation;

  // Whether a member was removed from the cluster, as far as this node knows; may be empty. Any thread;
  // must not block.
  std::function<bool(NodeId member)> was_removed = nullptr;

  // A member of the cluster refuses this node because it was removed. Once for each time it says so. May be
  // empty. On the thread of the peers' streams; must not block.
  std::function<void(std::string_view reason)> told_of_removal = nullptr;

  // Something a person should read: a refusal, a peer lost or found. Each is told once, not at every attempt.
  // May be empty. Any thread; must not block.
  enum class Severity : std::uint8_t { kInfo, kWarning };
  std::function<void(Severity severity, std::string_view sentence)> notice;
};

}  // namespace cairn::raft
