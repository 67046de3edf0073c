#pragma once

#include <cstddef>
#include <cstdint>

#include "kv/api/backend/options.h"
#include "kv/apply/database.h"
#include "kv/node/resources/resources.h"
#include "kv/watch/hub.h"
#include "raft/replica/options.h"
#include "raft/transport/transport.h"

namespace cairn::kv::node {

// Fits the default sizes of caches and budgets to the memory limit and to the volumes
// (docs/operating/sizing.md).
//
// Members differ in memory, so nothing here may decide the result of an applied command
// (DatabaseOptions::max_session_response_bytes) or the size of what a peer may send
// (TransportOptions::max_message_bytes).
class MemoryBudgets {
 public:
  // The resources must outlive it.
  MemoryBudgets(const Settings& settings, const Resources& resources)
      : resources_(resources), request_bytes_(settings.max_request_bytes) {}

  void Fit(ApiOptions& options) const;
  void Fit(DatabaseOptions& options) const;
  void Fit(HubOptions& options) const;
  void Fit(raft::ReplicaOptions& options) const;
  void Fit(raft::TransportOptions& options) const;

 private:
  // Scales `bytes` down, to `smallest_mib` at the smallest limit, but still fits `requests` maximal requests.
  void Lower(std::size_t& bytes, std::size_t smallest_mib, std::size_t requests = 0) const;

  const Resources& resources_;
  const std::size_t request_bytes_;
};

// Returns the log segment size. It scales with memory, because recovery reads whole segments, and with the
// volume.
std::uint64_t LogSegmentBytesOf(const Resources& resources);

}  // namespace cairn::kv::node
