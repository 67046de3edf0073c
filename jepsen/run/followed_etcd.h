#pragma once

#include <absl/status/status.h>

#include <memory>
#include <string>
#include <vector>

#include "jepsen/cluster/cluster.h"
#include "jepsen/workload/recorder.h"

namespace cairn::jepsen {

// The etcd cluster of a live takeover, and the proxies through which cairn reaches it. Main thread only.
class FollowedEtcd {
 public:
  // Starts the servers. REQUIRES: called first, and once.
  absl::Status Start(const ClusterOptions& options);

  TortureCluster& cluster() const { return *cluster_; }
  const std::vector<std::string>& proxy_urls() const { return proxy_urls_; }
  // Applies to both directions between cairn and etcd. Other clients bypass the proxies.
  void SetLinks(const LinkRules& rules);

  // Waits for some more writes, and compacts them. Records that as an operation of the watch workload.
  absl::Status CompactNewWrites(Recorder& recorder);
  absl::Status WaitWritable();
  // Fails unless every member rejects writes because of the fence.
  absl::Status CheckFenced();

 private:
  // Deletes a key that never exists, which the checkers need not know.
  absl::Status TryWrite(std::size_t node);

  std::unique_ptr<TortureCluster> cluster_;
  std::unique_ptr<Network> proxies_;
  std::vector<std::string> proxy_urls_;
};

}  // namespace cairn::jepsen
