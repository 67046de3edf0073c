#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <vector>

#include "jepsen/checker/verdict.h"
#include "jepsen/history/key_history.h"

namespace cairn::jepsen {

// What the revisions in the answers say about a history.
struct RevisionRuling {
  // kUndecided: they do not say enough.
  Answer answer = Answer::kLegal;
  std::string story = {};                    // Of an illegal one.
  std::vector<std::size_t> operations = {};  // Those that contradict one another, by their place.
};

// Whether it writes, or would if it took effect. REQUIRES: it is no append.
bool Writes(const KeyOperation& operation);

// Brings operations into the order that their revisions claim: a write at its own revision, what only looked
// behind it. Within a key first, if `by_key`.
void SortByRevision(std::vector<KeyOperation>& operations, bool by_key);

// The store has one revision for all keys, and it never falls: whether that order agrees with the clock, and
// no revision was given to two writes. Operations of which nobody knows the revision are passed over.
// REQUIRES: sorted by revision, not by key.
RevisionRuling CheckRevisionsAgainstTime(std::span<const KeyOperation> operations, const Texts& texts);

}  // namespace cairn::jepsen
