#pragma once

#include <absl/status/statusor.h>

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cmd/cairn-bench/compare/compare_options.h"
#include "cmd/cairn-bench/operation/operation.h"
#include "jepsen/cluster/cluster.h"
#include "kv/client/endpoint.h"

namespace cairn::bench {

enum class BenchTarget { kEcho, kCairnSingle, kEtcdSingle, kCairn, kEtcd };

// The systems under test, in measurement order.
std::span<const BenchTarget> BenchTargets();
std::string_view NameOf(BenchTarget target);

// The first line of `server --version`; of etcd only the number. Leaves a file in `directory`.
absl::StatusOr<std::string> VersionOf(const std::string& server, const std::string& directory);

// Owns the server processes of one target, which start without data.
class Servers {
 public:
  virtual ~Servers() = default;
  // The leader comes first, so that it gets the same number of connections in every target.
  virtual const std::vector<kv::client::Endpoint>& endpoints() const = 0;
  // Restarts the leader gracefully. Returns the time from its start to the first linearizable read. REQUIRES:
  // the target stores data.
  virtual absl::StatusOr<Clock::duration> Restart() = 0;
};

// Returns once all servers are serving. REQUIRES: `directory` exists and is empty. Main thread only: the
// processes die with the thread that started them.
absl::StatusOr<std::unique_ptr<Servers>> StartServers(BenchTarget target, const CompareOptions& options,
                                                      const std::string& directory);

// Like StartServers(), but exposes the cluster. Its quota does not limit any load.
absl::StatusOr<std::unique_ptr<jepsen::TortureCluster>> StartCluster(const std::string& server,
                                                                     std::size_t nodes,
                                                                     const CompareOptions& options,
                                                                     const std::string& directory);

// The user of all loads in a secure comparison. It is not root, so that permissions are checked. The password
// is no secret: the cluster is temporary, and also requires a client certificate.
inline constexpr char kLoadUser[] = "bench";
inline constexpr char kLoadPassword[] = "bench";

}  // namespace cairn::bench
