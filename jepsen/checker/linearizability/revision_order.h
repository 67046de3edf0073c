#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <vector>

#include "jepsen/checker/analysis.h"
#include "jepsen/history/key_history.h"

namespace cairn::jepsen {

// The result of a check based on response revisions.
struct RevisionVerdict {
  // kUndecided if the revisions are insufficient.
  Validity validity = Validity::kValid;
  std::string explanation = {};              // Set if invalid.
  std::vector<std::size_t> operations = {};  // Indexes of the conflicting operations.
};

// Whether the operation writes, or would if it took effect. REQUIRES: it is not an append.
bool Writes(const KeyOperation& operation);

// Sorts by revision, with a write before the reads of its revision. `by_key` groups by key first.
void SortByRevision(std::vector<KeyOperation>& operations, bool by_key);

// Checks that the store-wide revision order agrees with real time, and that no two writes share a revision.
// Skips operations without a revision. REQUIRES: sorted by revision, not by key.
RevisionVerdict CheckRevisionsAgainstTime(std::span<const KeyOperation> operations, const TextPool& texts);

// Formatting of operations and values for verdicts.

// "nothing", or the value in quotes if it is not a plain word.
std::string NameOf(TextId value, const TextPool& texts);

// "process 3 (get k1: 7, at revision 12)".
std::string Describe(const KeyOperation& operation, const TextPool& texts);

}  // namespace cairn::jepsen
