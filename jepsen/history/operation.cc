#include "jepsen/history/operation.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <limits>
#include <utility>

#include "raft/base/status.h"
#include "raft/json/json.h"

namespace cairn::jepsen {
namespace {

using Json = nlohmann::json;

constexpr int kFormat = 1;
constexpr std::array<std::string_view, 3> kOutcomeNames = {"ok", "fail", "unknown"};

absl::StatusOr<Json> ParseObject(std::string_view line) {
  Json json = ParseJson(line);
  if (!json.is_object()) return absl::InvalidArgumentError("expected a JSON object");
  return json;
}

// Removes the field, so that only workload fields remain. Returns nullopt if it is absent or null.
template <typename Integer>
absl::StatusOr<std::optional<Integer>> TakeInteger(Json& json, const char* name) {
  const auto field = json.find(name);
  if (field == json.end()) return std::optional<Integer>();
  const Json value = std::move(*field);
  json.erase(field);
  if (value.is_null()) return std::optional<Integer>();
  const bool fits = value.is_number_unsigned()
                        ? std::in_range<Integer>(value.get<std::uint64_t>())
                        : value.is_number_integer() && std::in_range<Integer>(value.get<std::int64_t>());
  if (!fits) {
    return absl::InvalidArgumentError(
        fmt::format("\"{}\" is {}, not an integer in its range", name, DumpJson(value)));
  }
  return std::optional<Integer>(value.get<Integer>());
}

template <typename Integer>
absl::StatusOr<Integer> TakeRequired(Json& json, const char* name) {
  CAIRN_ASSIGN_OR_RETURN(const std::optional<Integer> value, TakeInteger<Integer>(json, name));
  if (!value.has_value()) return absl::InvalidArgumentError(fmt::format("\"{}\" is missing", name));
  return *value;
}

// Returns an empty string if the field is absent.
absl::StatusOr<std::string> TakeString(Json& json, const char* name) {
  const auto field = json.find(name);
  if (field == json.end()) return std::string();
  if (!field->is_string()) return absl::InvalidArgumentError(fmt::format("\"{}\" is not a string", name));
  std::string value = field->get<std::string>();
  json.erase(field);
  return value;
}

absl::StatusOr<std::vector<std::string>> TakeStrings(Json& json, const char* name) {
  std::vector<std::string> strings;
  const auto field = json.find(name);
  if (field == json.end()) return strings;
  const bool fits = field->is_array() && std::all_of(field->begin(), field->end(),
                                                     [](const Json& one) { return one.is_string(); });
  if (!fits) return absl::InvalidArgumentError(fmt::format("\"{}\" is not a list of strings", name));
  strings = field->get<std::vector<std::string>>();
  json.erase(field);
  return strings;
}

absl::StatusOr<CallOutcome> TakeOutcome(Json& json) {
  CAIRN_ASSIGN_OR_RETURN(const std::string name, TakeString(json, "outcome"));
  if (const std::optional<CallOutcome> outcome = OutcomeNamed(name)) return *outcome;
  return absl::InvalidArgumentError(fmt::format("\"outcome\" is \"{}\", not ok, fail or unknown", name));
}

}  // namespace

std::string_view OutcomeName(CallOutcome outcome) { return kOutcomeNames[static_cast<std::size_t>(outcome)]; }

std::optional<CallOutcome> OutcomeNamed(std::string_view name) {
  const auto* const found = std::ranges::find(kOutcomeNames, name);
  if (found == kOutcomeNames.end()) return std::nullopt;
  return static_cast<CallOutcome>(found - kOutcomeNames.begin());
}

std::string ToJson(const Header& header) {
  nlohmann::ordered_json json;
  json["cairn_history"] = kFormat;
  json["workload"] = header.workload;
  json["nodes"] = header.nodes;
  json["seed"] = header.seed;
  if (!header.known_bugs.empty()) json["known_mistakes"] = header.known_bugs;
  return DumpJson(json);
}

std::string ToJson(const Operation& operation) {
  // Formatted by hand to put the common fields first, for readability.
  std::string line = fmt::format(R"({{"process":{},"f":{},"start":{},"end":{},"outcome":"{}")",
                                 operation.process, DumpJson(Json(operation.f)), operation.start,
                                 operation.end.has_value() ? fmt::to_string(*operation.end) : "null",
                                 OutcomeName(operation.outcome));
  if (!operation.error.empty()) line += fmt::format(R"(,"error":{})", DumpJson(Json(operation.error)));
  if (operation.node.has_value()) line += fmt::format(R"(,"node":{})", *operation.node);
  if (operation.revision.has_value()) line += fmt::format(R"(,"revision":{})", *operation.revision);
  if (!operation.fields.empty()) line += "," + DumpJson(operation.fields).substr(1);
  if (operation.fields.empty()) line += "}";
  return line;
}

absl::StatusOr<Header> ParseHeader(std::string_view line) {
  CAIRN_ASSIGN_OR_RETURN(Json json, ParseObject(line));
  CAIRN_ASSIGN_OR_RETURN(const int format, TakeRequired<int>(json, "cairn_history"));
  if (format != kFormat) {
    return absl::InvalidArgumentError(
        fmt::format("the history has format {}; this program reads format {}", format, kFormat));
  }
  Header header;
  CAIRN_ASSIGN_OR_RETURN(header.workload, TakeString(json, "workload"));
  CAIRN_ASSIGN_OR_RETURN(const std::optional<std::uint32_t> nodes, TakeInteger<std::uint32_t>(json, "nodes"));
  CAIRN_ASSIGN_OR_RETURN(const std::optional<std::uint64_t> seed, TakeInteger<std::uint64_t>(json, "seed"));
  CAIRN_ASSIGN_OR_RETURN(header.known_bugs, TakeStrings(json, "known_mistakes"));
  header.nodes = nodes.value_or(0);
  header.seed = seed.value_or(0);
  return header;
}

absl::StatusOr<Operation> ParseOperation(std::string_view line) {
  CAIRN_ASSIGN_OR_RETURN(Json json, ParseObject(line));
  Operation operation;
  CAIRN_ASSIGN_OR_RETURN(operation.process, TakeRequired<std::uint32_t>(json, "process"));
  CAIRN_ASSIGN_OR_RETURN(operation.f, TakeString(json, "f"));
  if (operation.f.empty()) return absl::InvalidArgumentError("\"f\" is missing");
  CAIRN_ASSIGN_OR_RETURN(operation.start, TakeRequired<Nanoseconds>(json, "start"));
  CAIRN_ASSIGN_OR_RETURN(operation.end, TakeInteger<Nanoseconds>(json, "end"));
  CAIRN_ASSIGN_OR_RETURN(operation.outcome, TakeOutcome(json));
  CAIRN_ASSIGN_OR_RETURN(operation.error, TakeString(json, "error"));
  CAIRN_ASSIGN_OR_RETURN(operation.node, TakeInteger<std::uint32_t>(json, "node"));
  CAIRN_ASSIGN_OR_RETURN(operation.revision, TakeInteger<std::int64_t>(json, "revision"));
  if (operation.end.has_value() && *operation.end < operation.start) {
    return absl::InvalidArgumentError(
        fmt::format("it ends at {}, before it starts at {}", *operation.end, operation.start));
  }
  if (operation.outcome == CallOutcome::kOk && !operation.end.has_value()) {
    return absl::InvalidArgumentError("a completed operation has no end");
  }
  operation.fields = std::move(json);
  return operation;
}

}  // namespace cairn::jepsen
