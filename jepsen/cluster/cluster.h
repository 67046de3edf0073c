#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <type_traits>
#include <vector>

#include "jepsen/cluster/archive_destination.h"
#include "jepsen/cluster/clock_faults.h"
#include "jepsen/cluster/interrupt.h"
#include "jepsen/cluster/namespaces.h"
#include "jepsen/cluster/node_group.h"
#include "jepsen/cluster/server_log.h"
#include "kv/client/client.h"

namespace cairn::jepsen {

struct ClusterOptions {
  std::string server;  // Path of cairnd, or of another server that takes etcd's flags.
  std::size_t nodes = 3;
  std::string directory;                      // Gets one data directory per member.
  std::string logs;                           // Gets one log file per member.
  std::vector<std::string> flags = {};        // Extra flags for every member.
  std::vector<std::string> environment = {};  // NAME=value, for every member.
  std::uint64_t small_disks_mib = 0;  // Size of each member's SmallDisk; 0 uses the host's file system.
  std::uint64_t seed = 0;
  // For measurements: no proxies, sync gates or test clocks, and so no network, sync or clock faults.
  bool bare = false;
  // Null selects proxies on loopback. Must outlive the cluster.
  Namespaces* namespaces = nullptr;
  bool secure = false;  // Mutual TLS on client and peer ports; certificates are written to `directory`/certs.
  std::string name_prefix = "n";  // Followed by the number, in the name of a member.
  bool archive = false;           // The members write one to `directory`/archive.
  std::string cairnctl = {};      // Its path, for cairnctl.h.
  bool self_managed = false;      // The members get --self-managed and a join secret.
  std::string upgrade_to = {};    // Path of the server that the upgrade fault puts in place of `server`.
};

// Writes a new secret to the file `name` in `directory`, and returns the server flag for it.
absl::StatusOr<std::string> WriteJoinSecret(const std::string& directory, const std::string& name);

// A local cluster, its network, and a client for all members. Only the main thread may start, stop or change
// members; any thread may use the client and the network.
class TortureCluster : public NodeGroup {
 public:
  // Does not start the servers.
  static absl::StatusOr<std::unique_ptr<TortureCluster>> Create(const ClusterOptions& options);
  // Wraps an external cluster, which has no servers() and no network().
  static std::unique_ptr<TortureCluster> Connect(std::vector<kv::client::Endpoint> endpoints,
                                                 const kv::client::ChannelOptions& options = {});

  std::size_t size() const { return endpoints_.size(); }
  const std::vector<kv::client::Endpoint>& endpoints() const { return endpoints_; }
  kv::client::Client& client() { return *client_; }
  // A client whose endpoint number `member` reaches that member even while it is hidden.
  kv::client::Client& client_for(std::size_t member) {
    return member < servers() && node(member).hidden() ? *hidden_client_ : *client_;
  }
  const ClusterOptions& options() const { return options_; }
  ClockGain& clock_gain() { return clock_gain_; }
  const ArchiveDestination& archive() const { return archive_.value(); }

  // Waits until `node` serves a linearizable read. Fails if any server exits unexpectedly.
  absl::Status WaitServing(std::size_t node, std::chrono::milliseconds timeout);
  absl::Status WaitAllServing(std::chrono::milliseconds timeout);
  // The Status RPC, with a short timeout.
  absl::StatusOr<kv::client::pb::StatusResponse> StatusOf(std::size_t node);
  // Deletes a key that never exists: a commit that creates no revision, and that the checkers need not know.
  absl::Status TryWrite(std::size_t node, const kv::client::CallOptions& options = {});
  // Polls all members until a majority names the same reachable leader.
  absl::StatusOr<std::size_t> FindLeader(std::chrono::milliseconds timeout);

  // The log of each member, from its current end.
  std::vector<ServerLog> FollowLogs() const;

  // Fails if a server has exited and no fault allowed it.
  absl::Status CheckAlive();
  // Sleeps, and tells the rollback log of each unimpaired member. Fails if any server exits unexpectedly.
  absl::Status RunFor(std::chrono::milliseconds time);
  // Polls `condition`, which an error calls `what`. Fails if any server exits unexpectedly.
  absl::Status Await(const std::string& what, std::chrono::milliseconds timeout,
                     absl::FunctionRef<bool()> condition);

  // Returns NotFound if `node` is not a member.
  absl::StatusOr<std::uint64_t> MemberId(std::size_t node);
  // Removes `node` from the membership, with retries. The caller stops its process.
  absl::Status RemoveMember(std::size_t node);
  // Wipes `node`, adds it as a learner, and promotes it once it has caught up. REQUIRES: it is stopped and
  // not a member.
  absl::Status AddMember(std::size_t node);
  // The two steps of AddMember(). AddLearner() starts the server and returns its member ID.
  absl::StatusOr<std::uint64_t> AddLearner(std::size_t node);
  absl::Status Promote(std::uint64_t learner);
  // Wipes `node` and replaces it by the steps of `cairnctl member replace`. REQUIRES: it is stopped.
  absl::Status ReplaceMember(std::size_t node);

  // Retries for a minute, or until a server exits unexpectedly.
  absl::Status Retry(absl::FunctionRef<absl::Status()> change);
  // The same for a `call` that returns a StatusOr.
  template <typename Call>
  std::invoke_result_t<Call> RetryForValue(Call call) {
    std::invoke_result_t<Call> result;
    absl::Status status = Retry([&]() -> absl::Status { return (result = call()).status(); });
    if (!status.ok()) return status;
    return result;
  }

 private:
  TortureCluster() = default;

  ClusterOptions options_;
  ClockGain clock_gain_;
  std::optional<ArchiveDestination> archive_;
  std::vector<kv::client::Endpoint> endpoints_;
  std::unique_ptr<kv::client::Client> client_;
  std::unique_ptr<kv::client::Client> hidden_client_;  // Null if external.
};

}  // namespace cairn::jepsen
