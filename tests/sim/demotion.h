#pragma once

#include <cstdint>
#include <vector>

#include "raft/base/types.h"

namespace cairn::sim {

class Cluster;

// Demotes voters, possibly the leader, without waiting between changes, and later promotes them again. One or
// two voters with up-to-date learners expose bugs that count learners in a quorum.
class Demotion {
 public:
  explicit Demotion(Cluster& cluster) : cluster_(cluster) {}

  // REQUIRES: `leader` is up, and !busy().
  void Begin(std::uint64_t leader, const std::vector<std::uint64_t>& members);
  // Retries until all demoted members are voters again.
  void End();
  [[nodiscard]] bool busy() const { return !members_.empty(); }

 private:
  void Step(std::uint64_t round);
  void Promote(std::uint64_t leader);

  Cluster& cluster_;
  std::vector<std::uint64_t> members_;
  std::uint64_t round_ = 0;  // Finished rounds; their pending steps are ignored.
};

}  // namespace cairn::sim
