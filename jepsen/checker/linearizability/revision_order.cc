#include "jepsen/checker/linearizability/revision_order.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string_view>
#include <tuple>

#include "jepsen/checker/linearizability/describe.h"

namespace cairn::jepsen {
namespace {

// Reads sort after the write of the same revision.
auto Position(const KeyOperation& operation) { return std::tuple(operation.revision, !Writes(operation)); }

}  // namespace

bool Writes(const KeyOperation& operation) {
  const bool rejected = operation.known && !operation.applied;
  return operation.call == KeyCall::kPut || (operation.call != KeyCall::kGet && !rejected);
}

void SortByRevision(std::vector<KeyOperation>& operations, bool by_key) {
  std::sort(operations.begin(), operations.end(), [by_key](const KeyOperation& a, const KeyOperation& b) {
    if (by_key && a.key != b.key) return a.key < b.key;
    return std::tuple(Position(a), a.start) < std::tuple(Position(b), b.start);
  });
}

RevisionVerdict CheckRevisionsAgainstTime(std::span<const KeyOperation> operations, const TextPool& texts) {
  const auto contradiction = [&](std::size_t earlier, std::size_t later, std::string_view why) {
    return RevisionVerdict{.validity = Validity::kInvalid,
                           .explanation = fmt::format("{} and {}: {}", Describe(operations[earlier], texts),
                                                      Describe(operations[later], texts), why),
                           .operations = {earlier, later}};
  };
  std::optional<std::size_t> last_to_start;  // Among earlier positions.
  std::size_t group = 0;                     // First operation with the same position.
  for (std::size_t i = 0; i < operations.size(); ++i) {
    const KeyOperation& operation = operations[i];
    if (!operation.known || operation.revision == 0) {
      group = i + 1;
      continue;
    }
    if (i > group && Position(operations[group]) == Position(operation)) {
      if (Writes(operation)) return contradiction(group, i, "two writes cannot have the same revision");
    } else {
      for (; group < i; ++group) {
        if (!last_to_start.has_value() || operations[group].start > operations[*last_to_start].start) {
          last_to_start = group;
        }
      }
    }
    if (last_to_start.has_value() && operation.end < operations[*last_to_start].start) {
      return contradiction(*last_to_start, i,
                           "the second completed before the first began, but returned a later revision");
    }
  }
  return {};
}

}  // namespace cairn::jepsen
