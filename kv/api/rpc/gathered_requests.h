#pragma once

#include <cstddef>
#include <utility>

#include "raft/replica/group.h"

namespace cairn::kv::api {

// What the calls of one poller ask of Raft, gathered while there are events to handle and handed over
// together: on the way to the disk and back, and to the other members, every hand-over costs each thread a
// wake-up. On the poller's thread.
class GatheredRequests {
 public:
  // A request waits for so many others to be read from the network, some microseconds each.
  static constexpr std::size_t kMost = 64;

  explicit GatheredRequests(raft::Group& group) : group_(group) {}

  void Propose(Payload command, raft::ProposeDone done) {
    waiting_.proposals.push_back({.command = std::move(command), .done = std::move(done)});
    HandOverIfMany();
  }
  void ReadBarrier(raft::ReadDone done) {
    waiting_.reads.push_back(std::move(done));
    HandOverIfMany();
  }

  [[nodiscard]] bool empty() const { return waiting_.proposals.empty() && waiting_.reads.empty(); }
  void HandOver() { group_.Submit(std::exchange(waiting_, {})); }

 private:
  void HandOverIfMany() {
    if (waiting_.proposals.size() + waiting_.reads.size() >= kMost) HandOver();
  }

  raft::Group& group_;
  raft::Requests waiting_;
};

}  // namespace cairn::kv::api
