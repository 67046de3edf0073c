// Exposes the Raft log's segments to the scrub. `disk` is opened on `directory` and must outlive the results.
#pragma once

#include <string>

#include "kv/integrity/scrub.h"
#include "raft/log/disk.h"

namespace cairn::kv {

kv::ScrubbedFiles SealedSegmentsOf(raft::Disk& disk, const std::string& directory);

// The open segment, which holds the whole log of a quiet cluster. Skipped in the first round, because
// recovery has just read it.
kv::ScrubbedFiles OpenSegmentOf(raft::Disk& disk, const std::string& directory);

}  // namespace cairn::kv
