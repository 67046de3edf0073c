#include "jepsen/checker/linearizability/revision_order.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <optional>
#include <string_view>
#include <tuple>

namespace cairn::jepsen {
namespace {

constexpr std::size_t kLongest = 60;

std::string DescribeCall(const KeyOperation& operation, const TextPool& texts) {
  const std::string key = operation.key == kNoText ? "" : texts.TextOf(operation.key);
  const std::string name = key.empty() ? "" : " " + NameOf(operation.key, texts);
  const std::string value = NameOf(operation.value, texts);
  switch (operation.call) {
    case KeyCall::kGet:
      return fmt::format("get{}: {}", name, value);
    case KeyCall::kPut:
      return fmt::format("put{} {}", name, value);
    case KeyCall::kCas:
      return fmt::format("cas{} from {} to {}{}", name, NameOf(operation.from, texts), value,
                         operation.known && !operation.applied ? ": refused" : "");
    case KeyCall::kDelete:
      return fmt::format("delete{}{}", name, operation.known && !operation.applied ? ": nothing there" : "");
    case KeyCall::kAppend:
      break;
  }
  return fmt::format("append{} {}", name, value);
}

}  // namespace

std::string NameOf(TextId value, const TextPool& texts) {
  if (value == kNoText) return "nothing";
  if (value == kOtherText) return "something else";
  std::string text = texts.TextOf(value);
  const bool plain = !text.empty() && std::all_of(text.begin(), text.end(),
                                                  [](unsigned char c) { return std::isgraph(c) != 0; });
  if (text.size() > kLongest) text.replace(kLongest, std::string::npos, "...");
  return plain ? text : "\"" + text + "\"";
}

std::string Describe(const KeyOperation& operation, const TextPool& texts) {
  const std::string revision =
      operation.revision == 0 ? "" : fmt::format(", at revision {}", operation.revision);
  return fmt::format("process {} ({}{})", operation.process, DescribeCall(operation, texts), revision);
}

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
