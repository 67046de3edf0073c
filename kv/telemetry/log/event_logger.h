#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "raft/base/types.h"
#include "raft/replica/group.h"

namespace cairn::kv {

// Logs changes of the Raft status: leaders, installed snapshots, disk stalls, lost entries. Not thread-safe.
class EventLogger {
 public:
  // The URLs appear in the "serving" line.
  EventLogger(std::string client_urls, std::string peer_urls)
      : client_urls_(std::move(client_urls)), peer_urls_(std::move(peer_urls)) {}

  // Logs the changes since the last call. `snapshots` counts those installed since the start.
  void LogChanges(const raft::GroupStatus& status, std::uint64_t snapshots);

 private:
  const std::string client_urls_;
  const std::string peer_urls_;
  bool announced_ = false;              // "serving" was logged.
  std::optional<raft::NodeId> leader_;  // As last logged, as are the next two.
  std::uint64_t snapshots_ = 0;
  bool disk_stalled_ = false;
  std::set<raft::NodeId> logged_lost_;  // Members whose loss of acknowledged entries was logged.
};

}  // namespace cairn::kv
