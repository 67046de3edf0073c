#pragma once

#include <atomic>
#include <deque>
#include <memory>
#include <set>
#include <utility>

#include "raft/transport/environment.h"
#include "raft/transport/grpc/byte_stream.h"
#include "raft/transport/peers.h"
#include "raft/transport/snapshot/snapshot_codec.h"

namespace cairn::raft {

// Receives snapshots one at a time, since the state machine has one staging area. A stream of the same or a
// later term replaces the current one, whose sender has lost its connection or leadership. Runs on the
// snapshot loop's thread, including writes and the final verification.
class SnapshotReceiver {
 public:
  SnapshotReceiver(const Environment& environment, CompletionLoop& loop, Peers& peers)
      : environment_(environment), loop_(loop), peers_(peers) {}

  // Takes a Snapshots.Send call, or returns its status. One thread, which need not be the loop's.
  absl::Status Accept(std::shared_ptr<IncomingCall> call);

  // Cancels all streams and stops accepting.
  void Close();

  struct Counters {
    std::atomic<std::uint64_t> received{0};
    std::atomic<std::uint64_t> bytes{0};
  };
  [[nodiscard]] const Counters& counters() const { return counters_; }  // Any thread.

 private:
  class Incoming;

  void OnAccepted(const std::shared_ptr<Incoming>& incoming);
  void OnIdentified(const std::shared_ptr<Incoming>& incoming);
  void OnClosed(const std::shared_ptr<Incoming>& incoming);
  // Makes `incoming` the current stream, unless that has a later term.
  bool MakeCurrent(const std::shared_ptr<Incoming>& incoming);
  // Logs once per snapshot, not again on resumption.
  void LogBegin(NodeId from, Index index);

  const Environment& environment_;
  CompletionLoop& loop_;
  Peers& peers_;
  Counters counters_;
  std::atomic<std::size_t> arriving_{0};  // Calls that wait for the loop.
  bool closed_ = false;
  std::set<std::shared_ptr<Incoming>> streams_;
  std::deque<std::shared_ptr<Incoming>> unidentified_;  // Awaiting a hello, oldest first.
  std::shared_ptr<Incoming> current_;                   // The stream with the sink, or null.
  std::pair<NodeId, Index> last_logged_;
};

}  // namespace cairn::raft
