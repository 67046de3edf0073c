#include "kv/node/node_metrics.h"

namespace cairn::kv::node {

void AddNodeMetrics(const Resources& resources, const recovery::BackupSchedule* backups,
                    api::MetricFamilies& out) {
  out.Gauge("cairn_memory_limit_bytes", "Memory limit that caches and budgets are sized for; 0 without one.",
            static_cast<double>(resources.memory_bytes.value_or(0)));
  out.Gauge("cairn_cpu_cores",
            "Cores that thread counts are sized for, from --cores or CPU affinity and cgroup quota.",
            resources.cores);
  const auto stats = backups != nullptr ? backups->stats() : recovery::BackupSchedule::Stats();
  out.Gauge("cairn_backup_interval_seconds", "Time between scheduled backups; 0 if they are off.",
            absl::ToDoubleSeconds(stats.interval));
  out.Gauge("cairn_backup_last_success_timestamp_seconds",
            "When this member's newest verified backup was taken, since the epoch; 0 without one.",
            static_cast<double>(absl::ToUnixSeconds(stats.last_success)));
  out.Counter("cairn_backup_failures_total", "Scheduled backups that failed.", stats.failures);
}

}  // namespace cairn::kv::node
