#pragma once

#include <absl/status/statusor.h>
#include <grpcpp/channel.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "raft/replica/metrics.h"

namespace cairn::kv::trace {

// The tracer's view of its member. The functions are called on the exporting thread.
struct TracedMember {
  const raft::ReplicaMetrics& replica;
  raft::ClusterId cluster;
  std::string version;
  std::function<std::vector<std::vector<std::string>>()> peer_urls;  // One list per peer.
  std::function<absl::StatusOr<std::shared_ptr<grpc::Channel>>(const std::string& peer_url)> dial;
  std::function<void(const std::string& cause)> on_export_failure;

  [[nodiscard]] bool is_leader() const { return replica.is_leader.load(std::memory_order_relaxed) != 0; }
};

struct SpanCounts {
  std::atomic<std::uint64_t> exported{0};
  std::atomic<std::uint64_t> dropped{0};
};

}  // namespace cairn::kv::trace
