#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "raft/transport/environment.h"
#include "raft/transport/frame.h"
#include "raft/transport/grpc/byte_stream.h"
#include "raft/transport/send_queue.h"
#include "raft/transport/stats.h"
#include "raft/transport/stream_pacer.h"

namespace cairn::raft {

// One peer's send queue and current stream. Messages that arrive during a write are batched into the next
// frame.
//
// Thread-safe. gRPC calls and the encoding of their frames run outside the lock, on the thread that finds the
// stream idle: the caller of Flush(), or the thread that completes a write.
class PeerLink {
 public:
  PeerLink(NodeId id, const Environment& environment);

  [[nodiscard]] NodeId id() const { return id_; }

  // Queues a message, or drops it and notifies the replica.
  void Send(PeerMessage message) ABSL_LOCKS_EXCLUDED(mu_);

  // Writes as many queued messages as the stream takes, unless a write is in flight. Call it again when that
  // write completes.
  void Flush() ABSL_LOCKS_EXCLUDED(mu_);

  // Makes the peer send a frame, also on an idle stream.
  void Ping() ABSL_LOCKS_EXCLUDED(mu_);

  // Sends an empty frame, unless another has left since the last call.
  void KeepAlive() ABSL_LOCKS_EXCLUDED(mu_);

  // Makes `stream` current. Returns the previous stream, for the caller to cancel.
  std::shared_ptr<ByteStream> Attach(std::shared_ptr<ByteStream> stream, const Hello& hello)
      ABSL_LOCKS_EXCLUDED(mu_);

  // Call when `stream` ends. Returns false if it was already replaced; otherwise drops the queue and notifies
  // the replica.
  bool Detach(const ByteStream& stream) ABSL_LOCKS_EXCLUDED(mu_);

  // Delivers a frame from this peer to the replica.
  void Receive(const ByteStream& stream, Frame frame, std::size_t bytes) ABSL_LOCKS_EXCLUDED(mu_);

  // The byte counts include the snapshots, which have streams of their own.
  void CountSent(std::size_t bytes) { bytes_sent_.fetch_add(bytes, std::memory_order_relaxed); }
  void CountReceived(std::size_t bytes) { bytes_received_.fetch_add(bytes, std::memory_order_relaxed); }
  void CountRejection() { rejected_.fetch_add(1, std::memory_order_relaxed); }

  [[nodiscard]] bool connected() const ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] std::optional<RunId> connected_run() const ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] PeerPort::Link load() const ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] PeerStats stats() const ABSL_LOCKS_EXCLUDED(mu_);

 private:
  // The events to report to the replica for dropped messages.
  struct Lost {
    bool unreachable = false;
    std::vector<PeerMessage> rejections;  // Delivered as if the peer had sent them.
  };
  bool WriteFrame() ABSL_LOCKS_EXCLUDED(mu_);  // True if a write has completed at once.
  void Drop(PeerMessage message, Lost& lost) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void DropPacer(Lost& lost) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  [[nodiscard]] bool WasSilent(StreamPacer::Clock::time_point now) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Owe(bool PeerLink::* what) ABSL_LOCKS_EXCLUDED(mu_);
  void Report(Lost lost) const;

  const NodeId id_;
  const Environment& environment_;
  RoundTripMeter round_trip_;

  mutable absl::Mutex mu_;
  SendQueue queue_ ABSL_GUARDED_BY(mu_);
  std::shared_ptr<ByteStream> stream_ ABSL_GUARDED_BY(mu_);  // Null while disconnected.
  RunId run_ ABSL_GUARDED_BY(mu_);                           // At the other end of stream_.
  std::optional<StreamPacer> pacer_ ABSL_GUARDED_BY(mu_);    // Set while stream_ is.
  StreamPacer::Clock::time_point last_write_ ABSL_GUARDED_BY(mu_);
  StreamPacer::Clock::time_point doubted_until_ ABSL_GUARDED_BY(mu_);  // See WasSilent().
  bool wrote_ ABSL_GUARDED_BY(mu_) = false;  // Since the last KeepAlive(), apart from its own frame.
  bool owes_keepalive_ ABSL_GUARDED_BY(mu_) = false;
  bool owes_ping_ ABSL_GUARDED_BY(mu_) = false;
  bool owes_pong_ ABSL_GUARDED_BY(mu_) = false;
  bool unreachable_reported_ ABSL_GUARDED_BY(mu_) = false;  // Reset when the peer is reachable again.

  std::atomic<std::uint64_t> bytes_sent_{0};
  std::atomic<std::uint64_t> bytes_received_{0};
  std::atomic<std::uint64_t> frames_sent_{0};
  std::atomic<std::uint64_t> frames_received_{0};
  std::atomic<std::uint64_t> messages_sent_{0};
  std::atomic<std::uint64_t> messages_received_{0};
  std::atomic<std::uint64_t> messages_dropped_{0};
  std::atomic<std::uint64_t> opened_{0};
  std::atomic<std::uint64_t> broken_{0};
  std::atomic<std::uint64_t> rejected_{0};
};

}  // namespace cairn::raft
