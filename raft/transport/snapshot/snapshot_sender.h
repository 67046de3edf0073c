#pragma once

#include <atomic>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "raft/transport/environment.h"
#include "raft/transport/grpc/byte_stream.h"
#include "raft/transport/peers.h"
#include "raft/transport/snapshot/snapshot_codec.h"

namespace cairn::raft {

// Sends a limited number of snapshots at a time, each on its own connection, and queues the rest. A broken or
// idle transfer resumes at the receiver's position, and fails after repeated attempts without progress.
// Except for Begin(), Cancel() and the counters, all runs on the snapshot loop's thread, including file
// reads.
class SnapshotSender {
 public:
  SnapshotSender(const Environment& environment, CompletionLoop& loop, const Peers& peers)
      : environment_(environment), loop_(loop), peers_(peers) {}

  // Any thread. Completes once with OnSnapshotSent(), unless a later Begin() for the peer replaces it.
  void Begin(NodeId to, Term term);

  // Any thread. Cancels the peer's transfer, if any. It fails unless the receiver has already confirmed it.
  void Cancel(NodeId to);

  // Cancels all transfers without reporting results.
  void Close();

  struct Counters {
    std::atomic<std::uint64_t> sent{0};
    std::atomic<std::uint64_t> failures{0};
    std::atomic<std::uint64_t> resumes{0};
    std::atomic<std::uint64_t> bytes{0};
  };
  [[nodiscard]] const Counters& counters() const { return counters_; }

 private:
  class Transfer;
  struct Waiting {
    NodeId to;
    Term term;
  };

  void Enqueue(Waiting next);
  void Abort(NodeId to);
  void StartNext();
  void OnDone(Transfer& transfer, std::optional<Index> index);
  // Returns the delay before the next `bytes` may be sent.
  std::chrono::milliseconds Throttle(std::size_t bytes);
  // Keeps chunks small enough that throttling does not trigger the receiver's idle timeout.
  [[nodiscard]] std::size_t MaxChunkBytes() const;

  const Environment& environment_;
  CompletionLoop& loop_;
  const Peers& peers_;
  Counters counters_;

  bool closed_ = false;
  std::deque<Waiting> waiting_;
  std::map<NodeId, std::shared_ptr<Transfer>> running_;
  CompletionLoop::Clock::time_point next_send_at_;  // Earliest send time under the rate limit.
};

}  // namespace cairn::raft
