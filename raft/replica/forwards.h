#pragma once

#include <cstddef>
#include <utility>
#include <vector>

#include "raft/core/core.h"
#include "raft/replica/ports.h"

namespace cairn::raft {

// Proposals of other members' clients, on their way into our log. Not thread-safe; owned by Replica.
class Forwards {
 public:
  struct Refusal {
    NodeId to;
    ForwardRefused refused;
  };
  enum class Room : bool { kFull, kEnough };  // In this node's memory.

  void Add(NodeId from, ForwardedProposals batch);
  [[nodiscard]] bool empty() const { return arrived_.empty(); }
  // What those that wait here take in memory, roughly.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

  // Gives what has arrived to the core, if it leads in the term that a batch names, and takes it off
  // `entries`, which is what the log may take now: what is beyond waits here. The rest is in no log, and
  // whoever sent it must be told so.
  [[nodiscard]] std::vector<Refusal> ProposeTo(Core& core, ClusterTime now, Room room, std::size_t& entries);

 private:
  struct Arrived {
    NodeId from;
    ForwardedProposals batch;
    std::size_t taken = 0;  // Of its proposals, from the front.
  };

  // The next `count` proposals that were not taken yet.
  std::vector<Proposal> Take(std::size_t count, Arrived& arrived);

  std::vector<Arrived> arrived_;
  std::size_t bytes_ = 0;
};

}  // namespace cairn::raft
