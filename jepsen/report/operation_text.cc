#include "jepsen/report/operation_text.h"

#include <fmt/format.h>

#include <string_view>

#include "jepsen/report/format.h"
#include "raft/json/json.h"

namespace cairn::jepsen::report {
namespace {

using Json = nlohmann::json;

// Longer values are truncated.
constexpr std::size_t kMaxValueBytes = 60;

std::string Value(const Json& value) {
  if (value.is_null()) return "nothing";
  return Truncate(value.is_string() ? value.get<std::string>() : DumpJson(value), kMaxValueBytes);
}

// Formats a transaction's steps and results: "append x 3, read y [1,2]".
std::string Steps(const Json& steps) {
  std::string text;
  for (const Json& step : steps) {
    if (!text.empty()) text += ", ";
    for (const Json& word : step) text += (&word == &step.front() ? "" : " ") + Value(word);
  }
  return text;
}

std::string Field(const Operation& operation, const char* name) {
  const auto field = operation.fields.find(name);
  return field == operation.fields.end() ? "?" : Value(*field);
}

std::string At(const Operation& operation) {
  return operation.node.has_value() ? fmt::format(" at node {}", *operation.node) : "";
}

std::string Revision(const Operation& operation) {
  return operation.revision.has_value() ? fmt::format(" (revision {})", FormatCount(*operation.revision))
                                        : "";
}

std::string DescribeOutcome(const Operation& operation) {
  const std::string error = operation.error.empty() ? "" : ": " + Truncate(operation.error, kMaxValueBytes);
  if (operation.outcome == CallOutcome::kOk) {
    return fmt::format("completed at {}{}", FormatTimestamp(operation.end.value_or(0)), Revision(operation));
  }
  if (operation.outcome == CallOutcome::kFail) return "rejected" + error;
  return (operation.end.has_value() ? "outcome unknown" : "no response") + error;
}

// The latest time at which the operation can take effect; nullopt if unbounded.
std::optional<Nanoseconds> LatestEffectTime(const Operation& operation) {
  return operation.outcome == CallOutcome::kUnknown ? std::nullopt : operation.end;
}

}  // namespace

std::string Label(const Operation& operation, Naming naming) {
  const bool ok = operation.outcome == CallOutcome::kOk;
  const std::string key = naming == Naming::kWithKey ? " " + Field(operation, "key") : "";
  if (operation.f == "get") return fmt::format("get{}{}", key, ok ? " → " + Field(operation, "value") : "");
  if (operation.f == "put") {
    return fmt::format("put{}{}", key.empty() ? " " : key + " = ", Field(operation, "value"));
  }
  if (operation.f == "delete") return "delete" + key;
  if (operation.f == "cas") {
    const auto swapped = operation.fields.find("swapped");
    const bool rejected = ok && swapped != operation.fields.end() && *swapped == Json(false);
    return fmt::format("cas{} from {} to {}{}", key, Field(operation, "from"), Field(operation, "value"),
                       rejected ? " → no" : "");
  }
  if (const auto steps = operation.fields.find("ops"); steps != operation.fields.end()) return Steps(*steps);
  std::string label = operation.f;
  for (const auto& [name, value] : operation.fields.items()) {
    if (name != "key" || naming == Naming::kWithKey) label += fmt::format(" {}={}", name, Value(value));
  }
  return label;
}

std::string DescribeOperation(const Operation& operation) {
  return fmt::format("{} by process {}{}, begun at {}, {}", Label(operation), operation.process,
                     At(operation), FormatTimestamp(operation.start), DescribeOutcome(operation));
}

std::vector<std::string> ExplainWitness(const Witness& witness) {
  std::vector<std::string> lines;
  const Operation* before = nullptr;
  for (const std::size_t index : witness.blame) {
    const Operation& operation = witness.operations[index];
    std::string when = fmt::format("begun at {}", FormatTimestamp(operation.start));
    if (before != nullptr) {
      const std::optional<Nanoseconds> over = LatestEffectTime(*before);
      when = over.has_value() && *over <= operation.start
                 ? fmt::format("begun {} after {} completed", FormatDuration(operation.start - *over),
                               lines.size())
                 : fmt::format("begun while {} was in flight", lines.size());
    }
    lines.push_back(fmt::format("{} by process {}{}, {}, {}", Label(operation), operation.process,
                                At(operation), when, DescribeOutcome(operation)));
    before = &operation;
  }
  return lines;
}

}  // namespace cairn::jepsen::report
