#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "jepsen/history/operation.h"
#include "raft/base/histogram.h"

namespace cairn::jepsen::report {

// Outcome counts and latencies of a set of operations.
class OutcomeStats {
 public:
  void Add(CallOutcome outcome, Nanoseconds latency) {
    ++counts_[static_cast<std::size_t>(outcome)];
    if (outcome == CallOutcome::kOk) latencies_.Record(latency);
  }

  void Merge(const OutcomeStats& other) {
    for (std::size_t i = 0; i < counts_.size(); ++i) counts_[i] += other.counts_[i];
    latencies_.Merge(other.latencies_);
  }

  std::int64_t Count(CallOutcome outcome) const { return counts_[static_cast<std::size_t>(outcome)]; }
  std::int64_t total() const { return counts_[0] + counts_[1] + counts_[2]; }
  // Successes only: rejections are fast, and a timeout measures only the client's deadline.
  const Histogram& latencies() const { return latencies_; }

 private:
  std::array<std::int64_t, 3> counts_{};
  Histogram latencies_;
};

}  // namespace cairn::jepsen::report
