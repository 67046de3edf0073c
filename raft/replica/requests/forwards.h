#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "raft/core/core.h"
#include "raft/replica/log_room.h"
#include "raft/replica/ports.h"

namespace cairn::raft {

// Proposals of other members' clients, on their way into our log. Not thread-safe; owned by Admission.
class Forwards {
 public:
  struct Refusal {
    NodeId to;
    ForwardRefused refused;
  };

  void Add(NodeId from, ForwardedProposals batch, std::uint64_t tick);
  [[nodiscard]] bool empty() const { return arrived_.empty(); }
  // What those that wait here take in memory, roughly.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  // The tick at which the oldest came. REQUIRES: !empty().
  [[nodiscard]] std::uint64_t waits_since() const { return arrived_.front().tick; }

  // Gives what has arrived to the core, if it leads in the term that a batch names, and takes it off
  // `room`: what is beyond waits here. What came before the tick `refused_before` is refused for the load.
  // The rest is in no log, and whoever sent it must be told so.
  [[nodiscard]] std::vector<Refusal> ProposeTo(Core& core, ClusterTime now, std::uint64_t refused_before,
                                               LogRoom& room);

 private:
  struct Arrived {
    NodeId from;
    ForwardedProposals batch;
    std::uint64_t tick = 0;
    std::size_t taken = 0;  // Of its proposals, from the front.
  };

  // How many of the proposals that were not taken yet fit into `room`, which shrinks by them.
  static std::size_t Fit(const Arrived& arrived, LogRoom& room);
  // The next `count` proposals that were not taken yet.
  std::vector<Proposal> Take(std::size_t count, Arrived& arrived);

  std::vector<Arrived> arrived_;
  std::size_t bytes_ = 0;
};

}  // namespace cairn::raft
