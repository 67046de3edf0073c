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

enum class Contender { kEcho, kCairnAlone, kEtcdAlone, kCairn, kEtcd };

// In the order in which they are measured.
std::span<const Contender> Contenders();
std::string_view NameOf(Contender contender);

// The first line of `server --version`; of etcd only the number. Leaves a file in `directory`.
absl::StatusOr<std::string> VersionOf(const std::string& server, const std::string& directory);

// The processes of one contender, with empty data. They end with this.
class Servers {
 public:
  virtual ~Servers() = default;
  // The leader first: where connections are dealt out unevenly, each contender's leader has as many.
  virtual const std::vector<kv::client::Endpoint>& endpoints() const = 0;
  // Stops the leader in an orderly way, and starts it again with its data. From then until it answers a
  // linearizable read. REQUIRES: they keep data.
  virtual absl::StatusOr<Clock::duration> Restart() = 0;
};

// All of them answer. `directory` is there, and empty. Main thread only: they die with it.
absl::StatusOr<std::unique_ptr<Servers>> StartServers(Contender contender, const CompareOptions& options,
                                                      const std::string& directory);

// The same for who wants to do more to them: so many nodes of `server`, with default settings but for names,
// addresses and the place of the data.
absl::StatusOr<std::unique_ptr<jepsen::Cluster>> StartCluster(const std::string& server, std::size_t nodes,
                                                              const CompareOptions& options,
                                                              const std::string& directory);

}  // namespace cairn::bench
