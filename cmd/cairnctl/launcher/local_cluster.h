#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "cmd/cairnctl/cli/global_options.h"
#include "cmd/cairnctl/launcher/cluster_layout.h"

namespace cairn::ctl {

// Starts and stops the processes of one layout. The caller holds the lock on the layout's directory.
class LaunchedCluster {
 public:
  using Report = std::function<void(const std::string& line)>;

  LaunchedCluster(ClusterLayout layout, Report report)
      : layout_(std::move(layout)), report_(std::move(report)) {}

  const ClusterLayout& layout() const { return layout_; }
  std::vector<int> RunningNodes() const;
  // Options for reaching `nodes`. Ignores the user's endpoints and credentials, which may be another
  // cluster's.
  GlobalOptions ClientOptions(const std::vector<int>& nodes) const;
  // Reports each member's name and cairn's version. `endpoint status` shows that of the etcd API.
  void ReportVersions() const;
  // True once a user has enabled authentication on a cluster without certificates.
  bool NeedsPassword() const;

  // Saves the layout, starts what is not running, and waits until each node serves a linearizable read.
  absl::Status Up() const;
  absl::Status Down() const;
  absl::Status Kill(int node) const;
  // Does not wait for a leader, because the other members may be down.
  absl::Status Restart(int node) const;

 private:
  absl::Status CheckPortsOf(int node) const;
  absl::Status EnsureProxy() const;
  absl::Status StartNode(int node) const;
  bool IsSurplus(int node) const;
  absl::Status WaitUntilServing() const;
  // Repeats `attempt` until it succeeds, a member exits or the timeout passes.
  absl::Status Retry(const std::string& goal, const std::function<absl::Status()>& attempt) const;

  ClusterLayout layout_;
  Report report_;
};

// Fails if a server listens on this port of 127.0.0.1. Does not connect to it.
absl::Status CheckLocalPort(int port);

}  // namespace cairn::ctl
