#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <vector>

#include "jepsen/checker/linearizability/budget.h"
#include "jepsen/checker/linearizability/revision_order.h"
#include "jepsen/checker/verdict.h"
#include "jepsen/history/key_history.h"

namespace cairn::jepsen {

// The verdict on a subhistory, usually that of one key.
struct KeyVerdict {
  Validity validity = Validity::kValid;
  std::string explanation = {};               // Set if invalid.
  std::vector<KeyOperation> operations = {};  // The witness, if invalid.
};

KeyVerdict ToKeyVerdict(const RevisionVerdict& revision_verdict, std::span<const KeyOperation> operations);

// Whether any response carries a revision or a version.
bool HasRevisions(std::span<const KeyOperation> operations);

// The index of the operation that completed last. REQUIRES: at least one completed.
std::size_t LastCompleted(const std::vector<KeyOperation>& operations);

// Checks one key for linearizability with the cheapest method that decides (docs/internals/checkers.md).
// Spends up to `shrink_time` minimizing a witness. An empty string as `initial` selects the append model.
// REQUIRES: sorted by revision, if HasRevisions().
KeyVerdict CheckKey(std::span<const KeyOperation> operations, TextId initial, const TextPool& texts,
                    Budget& budget, Budget::Clock::duration shrink_time);

}  // namespace cairn::jepsen
