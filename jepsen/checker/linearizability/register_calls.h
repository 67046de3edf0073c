#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <vector>

#include "jepsen/checker/linearizability/budget.h"
#include "jepsen/checker/linearizability/register_events.h"
#include "jepsen/checker/verdict.h"
#include "jepsen/history/key_history.h"

namespace cairn::jepsen {

struct RegisterResult {
  Answer answer = Answer::kLegal;
  // The call, by its place, at whose end no order was left. With kUndecided: none of those that were kept.
  std::optional<std::size_t> stuck = {};
};

// Whether one order of the calls explains all answers, when the register begins with any of `initial`.
//
// Wing and Gong's search, breadth first along the clock as Lowe has it ("Testing for linearizability", 2017:
// just-in-time linearization): it keeps all states in which the register can be, and goes from the end of a
// call to the end of the next. README.md says what keeps these few.
//
// Of more than `most` states the less promising are forgotten. A legal history is legal all the same; that no
// order was left then proves nothing.
RegisterResult SearchRegister(const std::vector<RegisterCall>& calls, const std::vector<TextId>& initial,
                              std::size_t most, Budget& budget);

// The same with an answer: searches with few states first, and with more only where these do not settle it.
RegisterResult DecideRegister(const std::vector<RegisterCall>& calls, const std::vector<TextId>& initial,
                              Budget& budget);

}  // namespace cairn::jepsen
