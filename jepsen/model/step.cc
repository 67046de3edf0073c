#include "jepsen/model/step.h"

#include "raft/base/assert.h"

namespace cairn::jepsen {

RegisterStep StepOf(const KeyOperation& operation) {
  using Guard = RegisterStep::Guard;
  const bool rejected = operation.known && !operation.applied;
  switch (operation.call) {
    case KeyCall::kGet:
      return {.guard = Guard::kEquals, .expected = operation.value};
    case KeyCall::kPut:
      return {.writes = true, .value = operation.value};
    case KeyCall::kCas:
      if (rejected) return {.guard = Guard::kDiffers, .expected = operation.from};
      return {.guard = Guard::kEquals, .writes = true, .expected = operation.from, .value = operation.value};
    case KeyCall::kDelete:
      if (rejected) return {.guard = Guard::kEquals, .expected = kNoText};
      if (operation.known) return {.guard = Guard::kDiffers, .writes = true, .expected = kNoText};
      return {.writes = true};  // A blind write of kNoText, whether or not the key exists.
    case KeyCall::kAppend:
      break;
  }
  CAIRN_ASSERT(false, "a register cannot append");
  return {};
}

}  // namespace cairn::jepsen
