#pragma once

#include "cairn/diagnosis.pb.h"
#include "kv/node/node_storage.h"

namespace cairn::node {

// For a diagnosis: the directories, the incarnations of this member and of its links, and the disk's
// threshold.
void DescribeStorage(const NodeStorage& storage, cairn::v1::MemberDetails& details);

}  // namespace cairn::node
