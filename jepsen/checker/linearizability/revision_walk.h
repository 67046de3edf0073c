#pragma once

#include <span>

#include "jepsen/checker/linearizability/revision_order.h"
#include "jepsen/history/key_history.h"

namespace cairn::jepsen {

// The revisions are a witness: they name an order, and one walk along it shows whether it explains all
// answers. They are not believed; a value, version or revision that does not fit is either explained by
// writes of unknown outcome or is a contradiction. REQUIRES: operations on one key, sorted by revision, on
// which CheckRevisionsAgainstTime() found nothing.
RevisionRuling WalkByRevision(std::span<const KeyOperation> operations, const Texts& texts);

}  // namespace cairn::jepsen
