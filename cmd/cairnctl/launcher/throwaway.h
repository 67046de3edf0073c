#pragma once

#include <absl/status/statusor.h>

#include <memory>

#include "cmd/cairnctl/launcher/cluster_layout.h"
#include "cmd/cairnctl/launcher/supervisor.h"

namespace cairn::ctl {

// The supervisor of a cluster in a new temporary directory. It kills the nodes and deletes the directory when
// this object is destroyed, or when this process and its later forks have died.
class ThrowawayCluster {
 public:
  // Gives `layout` a directory and a token. Starts no node. REQUIRES: this process has no other thread yet.
  static absl::StatusOr<std::unique_ptr<ThrowawayCluster>> Create(ClusterLayout layout);

  ThrowawayCluster(ClusterLayout layout, StartedSupervisor supervisor)
      : layout_(std::move(layout)), supervisor_(std::move(supervisor)) {}
  ~ThrowawayCluster();  // Waits until nothing is left.
  ThrowawayCluster(const ThrowawayCluster&) = delete;
  ThrowawayCluster& operator=(const ThrowawayCluster&) = delete;

  [[nodiscard]] const ClusterLayout& layout() const { return layout_; }

 private:
  ClusterLayout layout_;
  StartedSupervisor supervisor_;
};

}  // namespace cairn::ctl
