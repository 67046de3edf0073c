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

// What was found out about some operations of a history, most often those on one key.
struct KeyVerdict {
  Answer answer = Answer::kLegal;
  std::string story = {};                     // Of illegal ones: what contradicts what.
  std::vector<KeyOperation> operations = {};  // Of illegal ones: the few that are wrong by themselves.
};

KeyVerdict ToKeyVerdict(const RevisionRuling& ruling, std::span<const KeyOperation> operations);

// Whether the answers say more than values.
bool TellsRevisions(std::span<const KeyOperation> operations);

// Who was answered last. REQUIRES: there are operations, and one was answered.
std::size_t LastAnswered(const std::vector<KeyOperation>& operations);

// Whether operations on one key, which began with `initial`, are linearizable: by the cheapest of the ways in
// README.md that gives an answer. Of illegal ones, it looks for the few that show it for as long as `story`.
// A key that begins with the empty text holds texts that grow. REQUIRES: sorted by revision, if they tell
// any.
KeyVerdict CheckKey(std::span<const KeyOperation> operations, TextId initial, const Texts& texts,
                    Budget& budget, Budget::Clock::duration story);

}  // namespace cairn::jepsen
