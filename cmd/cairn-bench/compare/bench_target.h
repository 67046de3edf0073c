#pragma once

#include <absl/status/statusor.h>

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "cmd/cairn-bench/compare/compare_options.h"
#include "cmd/cairn-bench/compare/scoped_directory.h"
#include "cmd/cairn-bench/operation/operation.h"
#include "jepsen/cluster/cluster.h"
#include "kv/client/endpoint.h"

namespace cairn::bench {

enum class BenchTarget { kCairnSingle, kEtcdSingle, kCairn, kEtcd };

std::string_view NameOf(BenchTarget target);
std::size_t MembersOf(BenchTarget target);

// The first line of `server --version`; of etcd only the number. Leaves a file in `directory`.
absl::StatusOr<std::string> VersionOf(const std::string& server, const std::string& directory);

// Owns the server processes of one target and their data.
class Servers {
 public:
  Servers(ScopedDirectory data, std::unique_ptr<jepsen::TortureCluster> cluster, std::size_t leader);

  // The leader comes first, so that it gets the same number of connections in every target.
  const std::vector<kv::client::Endpoint>& endpoints() const { return endpoints_; }
  jepsen::TortureCluster& cluster() { return *cluster_; }
  const std::string& directory() const { return data_.path(); }
  // Restarts the leader gracefully. Returns the time from its start to the first linearizable read.
  absl::StatusOr<Clock::duration> Restart();

 private:
  const ScopedDirectory data_;  // Declared first, so that it is removed after the servers have ended.
  const std::unique_ptr<jepsen::TortureCluster> cluster_;
  const std::size_t leader_;
  std::vector<kv::client::Endpoint> endpoints_;
};

// Starts servers without data in a new subdirectory of `directory`, and returns once all are serving. Main
// thread only: the processes die with the thread that started them.
absl::StatusOr<std::unique_ptr<Servers>> StartServers(BenchTarget target, const CompareOptions& options,
                                                      const std::string& directory);

// Like StartServers(), but of any size and in `directory` itself. The cluster's quota does not limit any
// load.
absl::StatusOr<std::unique_ptr<jepsen::TortureCluster>> StartCluster(const std::string& server,
                                                                     std::size_t nodes,
                                                                     const CompareOptions& options,
                                                                     const std::string& directory);

// The user of all loads in a secure comparison. It is not root, so that permissions are checked. The password
// is no secret: the cluster is temporary, and also requires a client certificate.
inline constexpr char kLoadUser[] = "bench";
inline constexpr char kLoadPassword[] = "bench";

}  // namespace cairn::bench
