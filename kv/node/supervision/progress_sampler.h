#pragma once

#include <cstdint>

#include "kv/node/parts/part.h"
#include "kv/node/resources/run_queue.h"
#include "kv/supervisor/health_policy.h"

namespace cairn::kv::node {

// Reads a member's progress counters, and touches no disk. REQUIRES: its threads run. Not thread-safe.
class ProgressSampler {
 public:
  explicit ProgressSampler(const PartContext& member) : member_(member) {}

  [[nodiscard]] supervisor::Sample Take(const raft::GroupStatus& status, supervisor::Time now);

 private:
  const PartContext& member_;
  RunQueueMeter run_queue_{{"cairn-replica", "cairn-peers", "cairn-peer-port", "cairn-log", "cairn-apply"}};
  std::uint64_t flushes_ = 0;
  raft::Index applied_;
  raft::Index flush_target_;
};

}  // namespace cairn::kv::node
