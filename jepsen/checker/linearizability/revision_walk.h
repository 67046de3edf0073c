#pragma once

#include <span>

#include "jepsen/checker/linearizability/revision_order.h"
#include "jepsen/history/key_history.h"

namespace cairn::jepsen {

// Verifies in one pass that revision order is a linearization. Revisions are not trusted: a mismatched value,
// version or revision is a violation unless writes of unknown outcome explain it. REQUIRES: the operations
// are on one key, sorted by revision, and passed CheckRevisionsAgainstTime().
RevisionVerdict WalkByRevision(std::span<const KeyOperation> operations, const TextPool& texts);

}  // namespace cairn::jepsen
