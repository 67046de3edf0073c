#pragma once

#include <chrono>

#include "cairn/diagnosis.pb.h"
#include "kv/api/admin/metric_families.h"
#include "kv/datadir/repair_files.h"

namespace cairn::kv::repair {

// Reports repairs in the log, the metrics and `cairnctl doctor`.

void AddRepairMetrics(const RepairHistory& history, bool in_progress, api::MetricFamilies& out);
void DescribeRepairs(const RepairHistory& history, bool enabled, cairn::v1::MemberDetails& details);

// ResourceExhausted, with the time left, while the next attempt is delayed.
absl::Status CheckBackoff(const RepairHistory& history);

// Logs why a repair waits: when the kind of reason changes, and otherwise every 30 s. Not thread-safe.
class RepairWaitLog {
 public:
  void Log(const absl::Status& reason);

 private:
  absl::StatusCode last_ = absl::StatusCode::kOk;
  std::chrono::steady_clock::time_point next_;
};

}  // namespace cairn::kv::repair
