#pragma once

#include <absl/status/status.h>

#include <chrono>
#include <cstddef>
#include <map>

#include "jepsen/cluster/cluster.h"

namespace cairn::jepsen {

// Restarts members after they exit, as a service manager does. Main thread only.
class ServiceManager {
 public:
  explicit ServiceManager(TortureCluster& cluster) : cluster_(cluster) {}  // `cluster` must outlive it.
  ~ServiceManager() { ReleaseAll(); }
  ServiceManager(const ServiceManager&) = delete;
  ServiceManager& operator=(const ServiceManager&) = delete;

  // From now on the member may exit, and Poll() starts it if it is down.
  void Supervise(std::size_t node);
  void ReleaseAll();

  // Call every few milliseconds. Fails if a member has died of a signal that the harness did not send.
  absl::Status Poll();

 private:
  TortureCluster& cluster_;
  std::map<std::size_t, std::chrono::steady_clock::time_point> next_start_;  // By supervised node.
};

}  // namespace cairn::jepsen
