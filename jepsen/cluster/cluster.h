#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "jepsen/cluster/clock_gain.h"
#include "jepsen/cluster/interrupt.h"
#include "jepsen/cluster/namespaces.h"
#include "jepsen/cluster/network.h"
#include "jepsen/cluster/node.h"
#include "kv/client/client.h"

namespace cairn::jepsen {

struct ClusterOptions {
  std::string server;  // Its path: cairnd, or anything that takes etcd's flags.
  std::size_t nodes = 3;
  std::string directory;                      // For what the nodes have; a folder for each is made in it.
  std::string logs;                           // For what they say; a file for each.
  std::vector<std::string> flags = {};        // More of them for every node.
  std::vector<std::string> environment = {};  // NAME=value, for every node.
  std::uint64_t small_disks_mib = 0;  // Each node has a disk of its own of this size; 0: that of the machine.
  std::uint64_t seed = 0;
  // Nothing of ours between the nodes, nor between them and their disks and clocks: for measuring. Links,
  // syncs and clocks cannot be changed then.
  bool bare = false;
  // Every sync takes so much longer from the start, in a bare cluster, too.
  std::chrono::milliseconds sync_delay{0};
  // The network between them; null: proxies of ours on loopback. Outlives the cluster.
  Namespaces* namespaces = nullptr;
  bool secure = false;  // Mutual TLS on client and peer ports; certificates are written to `directory`/certs.
};

// A cluster on this machine, its network, and a client that knows all of its nodes. Processes and everything
// that changes the nodes are for the main thread only; the client and the network are for all.
class Cluster {
 public:
  // Starts nothing yet.
  static absl::StatusOr<std::unique_ptr<Cluster>> Create(const ClusterOptions& options);
  // One that runs already, and not by us: it can be used and asked, but not broken.
  static std::unique_ptr<Cluster> Join(std::vector<kv::client::Endpoint> endpoints,
                                       const kv::client::ChannelOptions& options = {});

  std::size_t size() const { return endpoints_.size(); }
  std::size_t servers() const { return nodes_.size(); }      // Of ours: all or none.
  Node& node(std::size_t node) { return *nodes_.at(node); }  // REQUIRES: it is ours.
  Links& network() { return *links_; }                       // REQUIRES: as for a node.
  const std::vector<kv::client::Endpoint>& endpoints() const { return endpoints_; }
  kv::client::Client& client() { return *client_; }
  ClockGain& clock_gain() { return clock_gain_; }

  absl::Status StartAll();
  absl::Status Start(std::size_t node);

  // Until `node` answers a linearizable read. A node that has ended by itself is an error.
  absl::Status WaitServing(std::size_t node, std::chrono::milliseconds patience);
  absl::Status WaitAllServing(std::chrono::milliseconds patience);
  // With a short timeout.
  absl::StatusOr<kv::client::pb::StatusResponse> StatusOf(std::size_t node);
  // Which node leads; asks all, and waits until one says so and a majority agrees with it.
  absl::StatusOr<std::size_t> FindLeader(std::chrono::milliseconds patience);

  // An error if a process ended that nobody ended and that was not allowed to.
  absl::Status CheckAlive();

  // The id by which the others know it. NotFound: it is no member.
  absl::StatusOr<std::uint64_t> MemberId(std::size_t node);
  // The node is no member any more. Its process must not run.
  absl::Status RemoveMember(std::size_t node);
  // It comes back with nothing, as a new member: a learner until it has caught up, then a voter. REQUIRES: it
  // is no member, and does not run.
  absl::Status AddMember(std::size_t node);
  // The first half of that: returns its id when it has started, and it stays a learner.
  absl::StatusOr<std::uint64_t> AddLearner(std::size_t node);
  absl::Status Promote(std::uint64_t learner);  // The second half.

  // Retries for a minute, or until a server exits unexpectedly.
  absl::Status Insist(absl::FunctionRef<absl::Status()> change);

 private:
  Cluster() = default;

  ClockGain clock_gain_;
  std::unique_ptr<Network> proxies_;  // Null: there are none.
  Links* links_ = nullptr;
  std::vector<std::unique_ptr<Node>> nodes_;
  std::vector<kv::client::Endpoint> endpoints_;
  std::unique_ptr<kv::client::Client> client_;
};

}  // namespace cairn::jepsen
