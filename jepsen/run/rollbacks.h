#pragma once

#include "jepsen/cluster/cluster.h"
#include "jepsen/workload/recorder.h"

namespace cairn::jepsen {

// Writes the `rollback` records of a run: the times at which a member's revision may go back.
void RecordRollbacks(TortureCluster& cluster, Recorder& recorder);

}  // namespace cairn::jepsen
