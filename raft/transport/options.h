#pragma once

#include <absl/functional/any_invocable.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/status.h>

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

namespace cairn::raft {

// A unary call on the peer port, which the transport passes to its owner.
struct UnaryRequest {
  std::string method;  // "/package.Service/Method"
  grpc::ByteBuffer message;
  std::chrono::system_clock::time_point deadline;
  // Call once, from any thread, even if the caller has gone. `message` is sent only if `status` is OK.
  absl::AnyInvocable<void(const grpc::Status& status, const grpc::ByteBuffer& message)> respond;
};

class LineageTracker;
struct Hello;

// The identity, limits and timeouts of a Transport.
struct TransportOptions {
  NodeId self;
  ClusterId cluster;
  Incarnation incarnation;
  LineageTracker* lineage = nullptr;  // For the handshake; may be null. Outlives the transport.
  RunId run = {};
  std::uint64_t token_checksum = 0;  // For the hello.

  TlsCredentialsFor tls_credentials;

  // Handles unary calls on the peer port; if empty, they fail as unimplemented. Runs on a peer stream's
  // thread and must not block. Its captures must outlive the transport.
  std::function<void(UnaryRequest request)> handle_unary;

  std::size_t max_queue_bytes = 32 << 20;    // Per peer; a message that does not fit is dropped.
  std::size_t max_message_bytes = 64 << 20;  // Larger messages are dropped and logged.

  // The delay that bulk data may add to a round trip. It must be a small part of the election timeout.
  std::chrono::milliseconds queue_delay{30};
  // A stream on which nothing arrives for this long is replaced.
  std::chrono::milliseconds silence_timeout{2000};

  std::chrono::milliseconds reconnect_min{50};  // Initial backoff; the first attempt is immediate.
  std::chrono::milliseconds reconnect_max{500};
  std::chrono::milliseconds rejected_pause{1000};   // Before redialling after a rejection.
  std::chrono::milliseconds late_dial_pause{1000};  // Before dialling a peer with a lower ID.
  std::chrono::milliseconds hello_timeout{2000};    // For connecting, and again for the handshake.

  std::size_t snapshot_chunk_bytes = 256 << 10;
  std::uint64_t snapshot_bytes_per_second = 0;  // Shared by all outgoing snapshots; 0 is unlimited.
  int snapshot_attempts = 5;                    // Attempts without progress before a transfer fails.
  std::chrono::milliseconds snapshot_retry_pause{200};
  // Idle timeouts of a snapshot stream: during the transfer, and during the receiver's final verification.
  std::chrono::milliseconds snapshot_idle_timeout{15'000};
  std::chrono::milliseconds snapshot_finish_timeout{300'000};
  std::size_t max_outgoing_snapshots = 2;  // Concurrent transfers; others are queued.
};

// Callbacks from the transport to its owner. Set before Start() and never changed.
struct TransportHooks {
  // StateMachine::OpenSnapshot() and ReceiveSnapshot(). Called on the snapshot thread; may block.
  std::function<absl::StatusOr<std::unique_ptr<SnapshotSource>>()> open_snapshot;
  std::function<absl::StatusOr<std::unique_ptr<SnapshotSink>>(const SnapshotMeta& meta,
                                                              std::string_view manifest)>
      receive_snapshot;

  // The source of an incarnation: the member's first hello, or SetPeers(), which takes precedence.
  enum class IncarnationFrom : std::uint8_t { kMember, kMembership };

  // Durably records a member's incarnation at its first valid hello in this process. The owner passes it to
  // SetPeers() after a restart, which may lose unflushed membership state. On an error the member is rejected
  // with that message and may retry. Either way the incarnation is binding until SetPeers() names another.
  // May be empty. Runs on a transport thread or the server's; may block to write a small file.
  std::function<absl::Status(NodeId member, Incarnation incarnation, IncarnationFrom from)>
      record_incarnation;

  // Sees each hello, also of another cluster, before it is checked. May be empty. Runs on a peer stream's
  // thread; must not block.
  std::function<void(const Hello& hello)> on_hello = nullptr;
  // What the owner calls a member, for the hello with which it is dialled. As above.
  std::function<std::uint64_t(NodeId member)> tag_of = nullptr;

  // Whether the handshake with a process of this cluster may go on. If not, the side that dialled tries
  // again. `dialled`: this member has reached it at its URL. May be empty. Runs on a peer stream's thread;
  // must not block.
  std::function<bool(const Hello& hello, bool dialled)> admits_run = nullptr;

  // Whether a member is known to have been removed. May be empty. Any thread; must not block.
  std::function<bool(NodeId member)> was_removed = nullptr;

  // Called each time a peer rejects this member as removed. May be empty. Runs on a peer stream's thread;
  // must not block.
  std::function<void(std::string_view reason)> on_removed = nullptr;

  // Logs an event for the operator, such as a rejection or a lost connection. Repeats are suppressed. May be
  // empty. Any thread; must not block.
  enum class Severity : std::uint8_t { kInfo, kWarning };
  // The rejections to which an owner reacts.
  enum class Topic : std::uint8_t {
    kOther,
    kOtherMemberAtUrl,        // A dial reached another member than the one that it was meant for.
    kRejectedByOtherCluster,  // This member has dialled one of another cluster.
  };
  std::function<void(Severity severity, Topic topic, std::string_view text)> notice;
};

}  // namespace cairn::raft
