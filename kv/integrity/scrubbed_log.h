// The Raft log as files for the scrub. `disk` is that of `directory`, and outlives the results.
#pragma once

#include <string>

#include "kv/integrity/scrub.h"
#include "raft/log/disk.h"

namespace cairn::node {

kv::ScrubbedFiles SealedSegmentsOf(raft::Disk& disk, const std::string& directory);

// The segment that is being written, which is all the log of a quiet cluster. Not in the first round:
// recovery has just read it.
kv::ScrubbedFiles OpenSegmentOf(raft::Disk& disk, const std::string& directory);

}  // namespace cairn::node
