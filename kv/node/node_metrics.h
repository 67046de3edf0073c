#pragma once

#include "kv/api/admin/metric_families.h"
#include "kv/node/resources/resources.h"
#include "kv/recovery/backup/backup_schedule.h"

namespace cairn::kv::node {

// Adds the metrics of resource limits and scheduled backups. `backups` may be null.
void AddNodeMetrics(const Resources& resources, const recovery::BackupSchedule* backups,
                    api::MetricFamilies& out);

}  // namespace cairn::kv::node
