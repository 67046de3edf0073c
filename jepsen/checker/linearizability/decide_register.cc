#include <chrono>

#include "jepsen/checker/linearizability/register_search.h"
#include "jepsen/checker/linearizability/shrink.h"

namespace cairn::jepsen {

RegisterResult DecideRegister(const std::vector<RegisterCall>& calls, const std::vector<TextId>& initial,
                              Budget& budget) {
  for (std::size_t max_states = 512;; max_states *= 16) {
    const RegisterResult result = SearchRegister(calls, initial, max_states, budget);
    if (result.validity != Validity::kUndecided || !result.stuck.has_value()) return result;
    // Either the valid order was pruned, or none exists. A short suffix often proves the latter.
    if (IsInvalidBefore(calls, *result.stuck, budget.Within(std::chrono::seconds(3)))) {
      return {.validity = Validity::kInvalid, .stuck = result.stuck};
    }
  }
}

}  // namespace cairn::jepsen
