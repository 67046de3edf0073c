#pragma once

#include "cairn/diagnosis.pb.h"
#include "kv/node/node_storage.h"

namespace cairn::kv::node {

// Adds the directories, the known incarnations and the free-space threshold to a diagnosis report.
void DescribeStorage(const NodeStorage& storage, cairn::v1::MemberDetails& details);

// Adds where the process runs, so that `doctor` can give commands that work there.
void DescribePlatform(cairn::v1::MemberDetails& details);

}  // namespace cairn::kv::node
