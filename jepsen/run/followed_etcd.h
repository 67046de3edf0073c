#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>

#include <cstdint>
#include <memory>
#include <stop_token>
#include <string>
#include <vector>

#include "jepsen/cluster/cluster.h"
#include "jepsen/workload/workload.h"
#include "raft/thread/thread.h"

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

// Requests a cut-over or its abort, again and again until that has ended. It has its own thread, so that a
// slow response delays no fault.
class CutoverRequest {
 public:
  enum class Kind : std::uint8_t { kCutover, kAbort };
  struct State {
    bool accepted = false;  // A member has responded with its phase.
    bool ended = false;
    bool complete = false;  // cairn has taken over, even if an abort was requested.
    std::string last_response = "no response";
  };

  // Asks member `first`, and the next one after each error. `cluster` must outlive this object.
  CutoverRequest(TortureCluster& cluster, Kind kind, std::size_t first)
      : cluster_(cluster),
        kind_(kind),
        thread_("torture-etcd", [this, first](const std::stop_token& stop) { Loop(first, stop); }) {}

  State state() const ABSL_LOCKS_EXCLUDED(mu_);

 private:
  void Loop(std::size_t node, const std::stop_token& stop);
  // Returns false after an error.
  bool Ask(std::size_t node, const std::stop_token& stop) ABSL_LOCKS_EXCLUDED(mu_);

  TortureCluster& cluster_;
  const Kind kind_;
  mutable absl::Mutex mu_;
  State state_ ABSL_GUARDED_BY(mu_);
  Thread thread_;  // Last: it uses the other fields.
};

}  // namespace cairn::jepsen
