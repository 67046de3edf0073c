#pragma once

#include <cstddef>
#include <utility>

#include "raft/replica/group.h"

namespace cairn::kv::api {

// Batches a poller's proposals and read barriers while it has events to handle, since each submission wakes
// every thread on the way to the disk and the peers. Poller thread only.
class RaftBatcher {
 public:
  // Bounds the added latency: reading each request takes a few microseconds.
  static constexpr std::size_t kMaxBatchSize = 64;

  explicit RaftBatcher(raft::Group& group) : group_(group) {}

  void Propose(raft::Flow flow, Payload command, raft::ProposeDone done) {
    waiting_.proposals.push_back({.command = std::move(command), .done = std::move(done), .flow = flow});
    FlushIfFull();
  }
  void ReadBarrier(raft::ReadDone done) {
    waiting_.reads.push_back(std::move(done));
    FlushIfFull();
  }

  [[nodiscard]] bool empty() const { return waiting_.proposals.empty() && waiting_.reads.empty(); }
  void Flush() { group_.Submit(std::exchange(waiting_, {})); }

 private:
  void FlushIfFull() {
    if (waiting_.proposals.size() + waiting_.reads.size() >= kMaxBatchSize) Flush();
  }

  raft::Group& group_;
  raft::Requests waiting_;
};

}  // namespace cairn::kv::api
