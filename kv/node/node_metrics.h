#pragma once

#include "kv/api/admin/metric_families.h"
#include "kv/backup/backup_schedule.h"
#include "kv/node/resources/resources.h"

namespace cairn::node {

// The metrics of the parts that the API does not know. `backups` may be null.
void AddNodeMetrics(const Resources& resources, const kv::BackupSchedule* backups,
                    kv::api::MetricFamilies& out);

}  // namespace cairn::node
