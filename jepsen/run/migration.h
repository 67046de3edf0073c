#pragma once

#include <absl/status/statusor.h>

#include <array>
#include <chrono>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "jepsen/run/fault_schedule.h"
#include "jepsen/run/options.h"
#include "jepsen/workload/workload.h"

namespace cairn::jepsen {

// Replaces etcd with cairn under load, and injects faults at chosen steps. Main thread only.
class Migration {
 public:
  virtual ~Migration() = default;

  // The bugs of etcd that the history may show.
  virtual std::vector<std::string> known_bugs() const { return {}; }
  // Adds the clients that stay on etcd. The workloads must not outlive this object.
  virtual void AddClients(WorkloadContext& /*context*/) const {}
  // Returns once cairn has replaced etcd. An error means that either misbehaved or did not recover.
  virtual absl::Status Run(const FaultSchedule::Parts& parts) = 0;

 protected:
  static constexpr std::chrono::milliseconds kStepTimeout{60'000};
  // Added to syncs and links, so that a step lasts long enough for a fault to hit it.
  static constexpr std::chrono::milliseconds kStepDelay{20};

  // Quick elections, and snapshot records in the WAL of a short run.
  static std::vector<std::string> EtcdFlags() {
    return {"--heartbeat-interval=50", "--election-timeout=500", "--snapshot-count=100"};
  }
};

// As cairnd logs them, except for "stop", in which the harness kills etcd.
inline constexpr auto kSwapSteps =
    std::to_array<std::string_view>({"stop", "inspect", "agree", "import", "replay", "commit", "converted"});
inline constexpr auto kLiveSteps =
    std::to_array<std::string_view>({"download", "load", "follow", "verify", "hold", "fence", "catch-up",
                                     "unfence", "compare", "serve", "leases", "complete"});

// Each returns once etcd serves. `cluster` is cairn's: it has not been started, and must outlive the result.
absl::StatusOr<std::unique_ptr<Migration>> PrepareSwap(const MigrationOptions& options,
                                                       TortureCluster& cluster);
absl::StatusOr<std::unique_ptr<Migration>> PrepareTakeover(const MigrationOptions& options,
                                                           TortureCluster& cluster,
                                                           const std::string& folder);

}  // namespace cairn::jepsen
