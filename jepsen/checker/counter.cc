#include "jepsen/checker/counter.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string_view>
#include <vector>

#include "jepsen/checker/time_order.h"

namespace cairn::jepsen {
namespace {

std::string Name(const CounterOperation& operation) {
  return fmt::format("{} {} {} ({})", operation.is_read ? "read" : "took", operation.counter, operation.value,
                     Describe(operation.call));
}

class CounterChecker {
 public:
  CounterChecker(const std::vector<const CounterOperation*>& operations, Analysis& analysis)
      : analysis_(analysis) {
    for (const CounterOperation* operation : operations) {
      if (operation->call.ok()) {
        known_.push_back(operation);
      } else if (!operation->is_read && operation->call.outcome == CallOutcome::kUnknown) {
        unknown_.push_back(operation);
      }
    }
    // Reads of a number sort after the operation that took it.
    std::stable_sort(known_.begin(), known_.end(),
                     [](const auto* a, const auto* b) { return Position(*a) < Position(*b); });
    std::sort(unknown_.begin(), unknown_.end(),
              [](const auto* a, const auto* b) { return a->call.start < b->call.start; });
  }

  void Check() {
    FindDuplicates();
    CheckRealTimeOrder();
    FindSkipped();
  }

 private:
  static std::int64_t Position(const CounterOperation& operation) {
    return 2 * operation.value + (operation.is_read ? 1 : 0);
  }

  void FindDuplicates() {
    for (std::size_t i = 1; i < known_.size(); ++i) {
      if (known_[i]->is_read || Position(*known_[i]) != Position(*known_[i - 1])) continue;
      analysis_.Add("duplicate value",
                    fmt::format("{}, and so did {}", Name(*known_[i - 1]), Name(*known_[i])),
                    {known_[i - 1], known_[i]});
    }
  }

  void CheckRealTimeOrder() {
    std::vector<OrderedOperation> ordered;
    for (std::size_t i = 0; i < known_.size(); ++i) {
      ordered.push_back({Position(*known_[i]), known_[i]->call.start, known_[i]->call.end, i});
    }
    for (const auto& [first, second] : FindRealTimeViolations(std::move(ordered))) {
      analysis_.Add(
          "order",
          fmt::format("{}, and after that had ended, {}", Name(*known_[second]), Name(*known_[first])),
          {known_[second], known_[first]});
    }
  }

  // A missing number needs a take of unknown outcome, invoked before any operation that returned a higher
  // number completed. Lower numbers have earlier deadlines, so both are matched in order.
  void FindSkipped() {
    std::vector<std::int64_t> deadline(known_.size() + 1, kNever);  // Earliest completion from known_[i] on.
    for (std::size_t i = known_.size(); i-- > 0;)
      deadline[i] = std::min(deadline[i + 1], known_[i]->call.end);
    std::size_t taker = 0;
    std::int64_t next = 1;
    for (std::size_t i = 0; i < known_.size(); ++i) {
      const std::int64_t value = known_[i]->value;
      // A read shows that its own number was taken, too.
      const std::int64_t missing_until = known_[i]->is_read ? value + 1 : value;
      for (; next < missing_until; ++next, ++taker) {
        if (taker < unknown_.size() && unknown_[taker]->call.start <= deadline[i]) continue;
        analysis_.Add(
            "number skipped",
            fmt::format("{}, but nobody can have taken {}: {} operations of unknown outcome began early "
                        "enough, and all are "
                        "needed for lower numbers",
                        Name(*known_[i]), next, taker),
            {known_[i]});
        return;
      }
      next = std::max(next, value + 1);
    }
  }

  Analysis& analysis_;
  std::vector<const CounterOperation*> known_;    // Sorted by Position().
  std::vector<const CounterOperation*> unknown_;  // Takes, sorted by invocation time.
};

}  // namespace

Analysis CheckCounters(std::span<const CounterOperation> history) {
  std::map<std::string_view, std::vector<const CounterOperation*>> counters;
  for (const CounterOperation& operation : history) counters[operation.counter].push_back(&operation);
  Analysis analysis;
  for (const auto& [name, operations] : counters) CounterChecker(operations, analysis).Check();
  return analysis;
}

}  // namespace cairn::jepsen
