#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "kv/config/settings.h"
#include "kv/node/resources/cgroup.h"
#include "kv/store/options.h"

namespace cairn::kv::node {

// The memory, the cores and the volumes that a member sizes itself for.
struct Resources {
  std::optional<std::uint64_t> memory_bytes = {};
  int cores = 1;
  std::vector<std::string> warnings = {};
  // The part of --memory-limit that the budgets leave. A cgroup's limit alone gives none, because other
  // processes may share it, and caches never shrink.
  std::uint64_t spare_bytes = 0;
  // The sizes of the file systems of the store and of the log. The maximum if unknown.
  std::uint64_t store_volume_bytes = UINT64_MAX;
  std::uint64_t log_volume_bytes = UINT64_MAX;
  // How much of each budget fills before a flush. Members apply the same entries, so with equal thresholds
  // all would flush at the same moment, and every quorum would wait for a busy disk.
  std::uint64_t flush_permille = 1000;

  // A budget that is `smallest` at kSmallestMemoryLimit and grows in proportion to the limit, up to `full`.
  [[nodiscard]] std::size_t Scale(std::size_t smallest, std::size_t full) const;
  // Adds shares of the spare memory to the caches.
  void EnlargeCaches(StoreOptions& options) const;
};

Resources ChooseResources(const Settings& settings, const CgroupLimits& cgroup, int affinity_cores);

// Calls ChooseResources() with this process's limits, measures the volumes, draws `flush_permille`, and logs
// the result.
Resources DetectResources(const Settings& settings);

}  // namespace cairn::kv::node
