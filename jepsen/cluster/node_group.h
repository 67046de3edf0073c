#pragma once

#include <absl/status/status.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "jepsen/cluster/network.h"
#include "jepsen/cluster/node.h"

namespace cairn::jepsen {

// A random value for --initial-cluster-token. With it, clusters that use the same ports in turn have
// different IDs.
std::string NewClusterToken();

// The servers of one cluster on this machine, and the links between them. `cairnctl cluster` and
// cairn-torture both launch theirs with it. The servers die with the group. Only the main thread may start
// and stop them; any thread may use the network.
class NodeGroup {
 public:
  struct Member {
    NodeConfig config;
    ServerNode::Program program = {};
    std::vector<std::string> environment = {};
  };

  // Opens a proxy for each member whose proxy_port is not its peer_port, unless `links` connects them.
  // `links` must outlive the group. Starts no server. REQUIRES: called at most once.
  absl::Status Open(const std::vector<Member>& members, const std::string& token, std::uint64_t seed,
                    Links* links = nullptr);

  [[nodiscard]] std::size_t servers() const { return nodes_.size(); }
  [[nodiscard]] ServerNode& node(std::size_t node) const { return *nodes_.at(node); }
  Links& network() { return *links_; }  // REQUIRES: Open() has succeeded.
  // The value of --initial-cluster at the first start.
  [[nodiscard]] const std::string& initial_cluster() const { return initial_cluster_; }

  absl::Status StartAll();
  absl::Status Start(std::size_t node);  // Does nothing if it runs.
  // Sends SIGKILL to the members at the same time, and waits for their exits.
  void Kill(const std::vector<std::size_t>& nodes);
  void KillAll();
  // Sends SIGTERM if the member runs. Fails unless it then exits gracefully.
  absl::Status Stop(std::size_t node, std::chrono::milliseconds timeout);

 protected:
  [[nodiscard]] const std::vector<std::unique_ptr<ServerNode>>& nodes() const { return nodes_; }

 private:
  std::string initial_cluster_;
  std::unique_ptr<Network> proxies_;
  Links* links_ = nullptr;
  std::vector<std::unique_ptr<ServerNode>> nodes_;
};

// Helpers that partition a cluster until its network is healed. Main thread only. Cut() is one-way.
inline void Cut(NodeGroup& cluster, std::size_t from, std::size_t to) {
  cluster.network().SetLink(from, to, {.cut = true});
}

inline void CutBothWays(NodeGroup& cluster, std::size_t a, std::size_t b) {
  Cut(cluster, a, b);
  Cut(cluster, b, a);
}

// Both ways, between `node` and all others.
inline void SetLinksOf(NodeGroup& cluster, std::size_t node, const LinkRules& rules) {
  for (std::size_t other = 0; other < cluster.servers(); ++other) {
    if (other == node) continue;
    cluster.network().SetLink(node, other, rules);
    cluster.network().SetLink(other, node, rules);
  }
}

inline void Isolate(NodeGroup& cluster, std::size_t node) { SetLinksOf(cluster, node, {.cut = true}); }

// Isolates `node` so that its messages arrive late, instead of being lost.
inline void StallLinksOf(NodeGroup& cluster, std::size_t node) {
  SetLinksOf(cluster, node, {.stalled = true});
}

}  // namespace cairn::jepsen
