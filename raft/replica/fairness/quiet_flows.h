#pragma once

#include <cstddef>
#include <cstdint>
#include <unordered_map>

#include "raft/replica/cluster_clock.h"
#include "raft/replica/fairness/flow.h"

namespace cairn::raft {

// Finds the quiet flows: clients whose recent cost is at most an eighth of the busiest flow's. A client alone
// is never quiet, nor are connections with similar loads. Not thread-safe.
class QuietFlows {
 public:
  static constexpr std::uint64_t kPeriodMs = 200;  // Recent cost halves once in this time.
  static constexpr std::size_t kMaxFlows = 4096;   // Further flows are not quiet.

  void Record(Flow flow, std::size_t cost);
  void Advance(MonotonicTime now);

  [[nodiscard]] bool Contains(Flow flow) const;
  // Whether a quiet flow was active in about the last second.
  [[nodiscard]] bool any() const { return periods_left_ > 0; }

 private:
  struct Usage {
    std::size_t cost = 0;
    bool active = false;  // In this period.
  };

  std::unordered_map<std::uint64_t, Usage> usage_;  // By Flow::Pack().
  std::size_t busiest_ = 0;
  MonotonicTime period_ends_;
  int periods_left_ = 0;
};

}  // namespace cairn::raft
