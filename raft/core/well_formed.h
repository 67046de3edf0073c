#pragma once

#include "raft/base/types.h"
#include "raft/core/message.h"

namespace cairn::raft {

// Stateless validation of a peer's message. The core ignores messages that fail, and trusts the others.
[[nodiscard]] bool IsWellFormed(NodeId self, NodeId from, const RaftMessage& message);

}  // namespace cairn::raft
