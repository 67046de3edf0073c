#pragma once

#include "cairn/diagnosis.pb.h"
#include "kv/node/node_storage.h"

namespace cairn::kv::node {

// Adds the directories, the known incarnations and the free-space threshold to a diagnosis report.
void DescribeStorage(const NodeStorage& storage, cairn::v1::MemberDetails& details);

}  // namespace cairn::kv::node
