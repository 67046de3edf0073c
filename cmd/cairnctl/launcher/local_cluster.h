#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "cairn/supervisor.pb.h"
#include "cmd/cairnctl/cli/global_options.h"
#include "cmd/cairnctl/launcher/cluster_layout.h"

namespace cairn::ctl {

// A node's process and the faults that are in force for it.
struct NodeState {
  std::optional<pid_t> pid;  // Unset if it is stopped.
  bool paused = false;
  v1::NodeFaults faults;

  [[nodiscard]] bool responds() const { return pid && !paused; }
  [[nodiscard]] bool takes_part() const { return responds() && !faults.isolated(); }
};

// Starts, stops and breaks the processes of one layout. For that, the caller holds the lock on the layout's
// directory. Nodes count from 1.
class LaunchedCluster {
 public:
  using Report = std::function<void(const std::string& line)>;

  LaunchedCluster(ClusterLayout layout, Report report)
      : layout_(std::move(layout)), report_(std::move(report)) {}

  const ClusterLayout& layout() const { return layout_; }
  std::vector<int> RunningNodes() const;
  [[nodiscard]] absl::StatusOr<std::map<int, NodeState>> States() const;
  // Options for reaching `nodes`. Ignores the user's endpoints and credentials, which may be another
  // cluster's.
  GlobalOptions ClientOptions(const std::vector<int>& nodes) const;
  // Reports each member's name and cairn's version. `endpoint status` shows that of the etcd API.
  void ReportVersions() const;
  // True once a user has enabled authentication on a cluster without certificates.
  bool NeedsPassword() const;

  // Starts the supervisor unless it runs, which saves the layout and may pick its ports. The methods that
  // start nodes need it. REQUIRES: this process has no other thread yet.
  absl::Status Supervise();
  // Creates the nodes' data from `snapshot`, unless that is empty. Starts the nodes that are not running, and
  // waits until they serve.
  [[nodiscard]] absl::Status Up(const std::string& snapshot, const std::stop_token& cancel = {}) const;
  absl::Status Down() const;
  // Does not wait for a leader, because the other members may be down.
  absl::Status Restart(int node) const;

  absl::Status Kill(int node) const;
  [[nodiscard]] absl::Status Pause(int node) const;
  [[nodiscard]] absl::Status SetFaults(int node, const v1::NodeFaults& faults) const;
  [[nodiscard]] absl::Status EndFaults(int node, const NodeState& state) const;
  // Waits for a linearizable read at each node that takes part, if those are a majority.
  [[nodiscard]] absl::Status WaitUntilServing(const std::stop_token& cancel = {}) const;

 private:
  [[nodiscard]] absl::Status Ask(int node, v1::SupervisorRequest request) const;
  [[nodiscard]] absl::Status Restore(const std::string& snapshot) const;
  absl::Status StartNode(int node) const;
  bool IsSurplus(int node) const;
  [[nodiscard]] absl::Status EnableAuth(const std::stop_token& cancel) const;
  // Repeats `attempt` until it succeeds, one of `nodes` exits or the timeout passes.
  absl::Status Retry(const std::string& goal, const std::vector<int>& nodes, const std::stop_token& cancel,
                     const std::function<absl::Status()>& attempt) const;

  ClusterLayout layout_;
  Report report_;
  mutable std::set<int> started_;  // By this object.
};

}  // namespace cairn::ctl
