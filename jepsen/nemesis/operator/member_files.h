#pragma once

#include <cstdint>
#include <optional>
#include <set>

#include "jepsen/cluster/node.h"

namespace cairn::jepsen {

// These read cairnd's data directory (docs/formats/data-directory.md). A missing file counts as empty.

// The member ID in `identity`.
std::optional<std::uint64_t> StoredMemberId(const ServerNode& node);
// The member IDs in `peers`.
std::set<std::uint64_t> StoredPeerIds(const ServerNode& node);

}  // namespace cairn::jepsen
